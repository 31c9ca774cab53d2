{{- include "timbala.check" . }}
{{- $name := include "timbala.name" . }}
{{- $label := include "timbala.label" . }}
{{- $values := .Values }}
{{- $security := .Values.security }}
{{- $hasConfigMap := or .Values.config $security.https }}
{{- $hasFiles := or $hasConfigMap .Values.secrets }}
{{- $zones := .Values.zones | default (list "") }}
{{- range $zone := $zones }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ list $name $zone | compact | join "-" }}
  labels:
    {{ $label }}
spec:
  replicas: {{ div $values.replicas (len $zones) }}
  serviceName: {{ $name }}-nodes
  # With the default, the second pod would wait until the first is ready, and the first for the second.
  podManagementPolicy: Parallel
  {{- if $zone }}
  # Rolling updates would stop a pod of every zone at the same moment, and may-stop is no lock: all of them would get a yes.
  updateStrategy:
    type: OnDelete
  {{- end }}
  selector:
    matchLabels:
      {{ $label }}
      {{- if $zone }}
      timbala/zone: {{ quote $zone }}
      {{- end }}
  template:
    metadata:
      labels:
        {{ $label }}
        {{- if $zone }}
        timbala/zone: {{ quote $zone }}
        {{- end }}
        {{- with $values.pod.labels }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- with $values.pod.annotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      containers:
        - name: timbala
          image: {{ quote $values.image }}
          args:
            {{- include "timbala.options" $ | nindent 12 }}
            {{- if $zone }}
            - --zone={{ $zone }}
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            {{- if $security.https }}
            # For commands that you run in the pod.
            - name: TIMBALA_HTTP_ADDR
              value: https://$(POD_NAME).{{ $name }}-nodes:9080
            {{- with $security.caFile }}
            - name: NODE_EXTRA_CA_CERTS
              value: /etc/timbala/{{ . }}
            {{- end }}
            {{- end }}
            {{- with $values.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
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
            {{- include "timbala.probe" (list $security "/-/ready") | nindent 12 }}
            periodSeconds: 5
            timeoutSeconds: 5
          livenessProbe:
            {{- include "timbala.probe" (list $security "/-/healthy") | nindent 12 }}
            initialDelaySeconds: 30
            timeoutSeconds: 10
            failureThreshold: 6
          # A rolling update goes on when the last pod is ready, which is before a new volume has its copies. The pause is for the
          # Service, which must drop this pod before its port closes.
          lifecycle:
            preStop:
              exec:
                {{- if $security.https }}
                command: [sh, -c, 'sleep 5; exec {{ include "timbala.ask" (list $security "/-/may-stop" 600) }}']
                {{- else }}
                command: [sh, -c, 'sleep 5; exec node /opt/timbala/scripts/timbala.mjs cluster may-stop --wait=10m']
                {{- end }}
          resources:
            requests:
              cpu: {{ quote $values.cpu }}
              memory: {{ $values.memory }}
            # A node divides what its container may use.
            limits:
              memory: {{ $values.memory }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /var/lib/timbala
            {{- if $hasFiles }}
            - name: files
              mountPath: /etc/timbala
              readOnly: true
            {{- end }}
            {{- if $values.config }}
            - name: rules
              mountPath: /etc/timbala-rules
              readOnly: true
            {{- end }}
      {{- if $hasFiles }}
      volumes:
        # One folder, so that the files can name each other as they do on any machine.
        - name: files
          projected:
            defaultMode: 288 # 0440
            sources:
              {{- if $hasConfigMap }}
              - configMap:
                  name: {{ $name }}
              {{- end }}
              {{- range $values.secrets }}
              - secret:
                  name: {{ quote . }}
              {{- end }}
        {{- if $values.config }}
        - name: rules
          configMap:
            name: {{ $name }}-rules
        {{- end }}
      {{- end }}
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
              {{ $label }}
      {{- if $zone }}
      affinity:
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms:
              - matchExpressions:
                  - key: topology.kubernetes.io/zone
                    operator: In
                    values: [{{ quote $zone }}]
      {{- end }}
      {{- with omit $values.pod "annotations" "labels" }}
      {{- toYaml . | nindent 6 }}
      {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $values.volume.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ $values.volume.size }}
{{- end }}
