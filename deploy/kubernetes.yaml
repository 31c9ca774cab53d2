---
# Source: timbala/templates/network-policy.yaml
# Without keys and certificates, anyone who reaches the ports for nodes can change everything.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: timbala
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: timbala
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: http
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: timbala

---
# Source: timbala/templates/disruption-budget.yaml
# Any one node may be away, so a drain must wait until the last one is back.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: timbala
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: timbala

---
# Source: timbala/templates/services.yaml
# For Prometheus and Grafana: any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: timbala
  labels:
    app.kubernetes.io/name: timbala
spec:
  selector:
    app.kubernetes.io/name: timbala
  ports:
    - name: http
      port: 9080
---
# Source: timbala/templates/services.yaml
# Names for the nodes themselves. They must find each other before any is ready: the first start waits for all three.
apiVersion: v1
kind: Service
metadata:
  name: timbala-nodes
  labels:
    app.kubernetes.io/name: timbala
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: timbala
  ports:
    - name: gossip
      port: 7946
    - name: gossip-udp
      port: 7946
      protocol: UDP
    - name: peers
      port: 7947

---
# Source: timbala/templates/stateful-sets.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: timbala
  labels:
    app.kubernetes.io/name: timbala
spec:
  replicas: 3
  serviceName: timbala-nodes
  # With the default, the second pod would wait until the first is ready, and the first for the second.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app.kubernetes.io/name: timbala
  template:
    metadata:
      labels:
        app.kubernetes.io/name: timbala
    spec:
      containers:
        - name: timbala
          image: "timbala"
          args:
            # Only the first three, so that more replicas restart no pod.
            - --peers=timbala-0.timbala-nodes,timbala-1.timbala-nodes,timbala-2.timbala-nodes
            - --gossip-advertise-addr=$(POD_NAME).timbala-nodes:7946
            - "--retention=5y,70GB"
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
          ports:
            - name: http
              containerPort: 9080
            - name: gossip
              containerPort: 7946
            - name: gossip-udp
              containerPort: 7946
              protocol: UDP
            - name: peers
              containerPort: 7947
          readinessProbe:
            httpGet:
              path: /-/ready
              port: http
            periodSeconds: 5
            timeoutSeconds: 5
          livenessProbe:
            httpGet:
              path: /-/healthy
              port: http
            initialDelaySeconds: 30
            timeoutSeconds: 10
            failureThreshold: 6
          # A rolling update goes on when the last pod is ready, which is before a new volume has its copies. The pause is for the
          # Service, which must drop this pod before its port closes.
          lifecycle:
            preStop:
              exec:
                command: [sh, -c, 'sleep 5; exec node /opt/timbala/scripts/timbala.mjs cluster may-stop --wait=10m']
          resources:
            requests:
              cpu: "500m"
              memory: 2Gi
            # A node divides what its container may use.
            limits:
              memory: 2Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /var/lib/timbala
      # Variables such as TIMBALA_PORT, which Kubernetes derives from the services, are no options.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      # The wait of preStop, and a minute to stop. Afterwards Kubernetes ends the pod, whatever the cluster says.
      terminationGracePeriodSeconds: 660
      # Two nodes on one machine would be away together.
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: timbala
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 100Gi
