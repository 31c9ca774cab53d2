# The manual explains these in docs/operating/kubernetes.md.

# Made of deploy/Dockerfile. A text such as registry.example/timbala:0.3.0, or a map of registry, repository, tag and pullPolicy.
# Empty: timbala.
image:

# Nodes, in all zones together: 1, or 3 and more. Decommission a node before you lower this.
replicas: 3
# Three or more values of the label topology.kubernetes.io/zone. Set them at the first installation, and add further ones at the end.
zones: []

# For each node. It divides its memory by itself, and needs at least 384Mi.
memory: 2Gi
cpu: 500m
# Further requests and limits. They count before memory and cpu.
resources: {}
# Kubernetes does not let an upgrade change these.
volume:
  size: 100Gi
  storageClass: ''
# A time, a size, or both: 5y,500GB. Without a size, the samples may take 70% of the volume.
retention: 5y

# Names of Secrets that you have made. Each of their keys becomes a file in /etc/timbala, so no two may have the same key.
secrets: []
# The files are keys of these Secrets.
security:
  # Users, roles and HTTPS.
  webConfigFile: ''
  # Whether that file has tls_server_config, and whether it demands certificates of clients. Probes and the hook must know.
  https: false
  clientCertificates: false
  # Encrypts gossip, and makes the log-in of a browser valid at all pods.
  gossipKeyFile: ''
  # These three turn on TLS between nodes. The certificate has the names of all pods, such as timbala-0.timbala-nodes.
  certFile: ''
  keyFile: ''
  caFile: ''

# The configuration file, as a map or as text: jobs, rules, Alertmanagers, backups, the bucket. Nodes read changes without a restart.
config:
scrape:
  # Scrapes the jobs in config.
  enabled: false
  # Lets the pods discover targets in all namespaces, and read the metrics of kubelets and of the API server. It needs serviceAccount.
  clusterRole: true
alerting:
  # Lets the pods discover Alertmanagers by kubernetes_sd_configs, in all namespaces. It needs serviceAccount.
  clusterRole: false
# Takes jobs, rules and Alertmanagers from the Prometheus Operator. See docs/operating/prometheus-operator.md.
prometheusOperator:
  # The name of a Prometheus object in this namespace. Also set serviceAccount.name to its account.
  prometheus: ''
  # As spec.secrets and spec.configMaps of that object. Anyone who can create a monitor can read them.
  secrets: []
  configMaps: []
# Rule files by name, as maps or as text. `rule_files: [/etc/timbala-rules/*]` in config names them all.
ruleFiles: {}
# Further options of the nodes, without dashes in front, such as `replica-labels: prometheus_replica`.
options: {}
# Further variables, as in the description of a container.
env: []
envFrom: []

# As in the description of a pod. The mounts are those of the node's container; one at /tmp replaces the chart's.
extraVolumes: []
extraVolumeMounts: []
extraContainers: []
initContainers: []
imagePullSecrets: []
priorityClassName: ''
podAnnotations: {}
podLabels: {}
# Of the StatefulSets.
annotations: {}

nodeSelector: {}
tolerations: []
# With zones, the chart adds the zone to it.
affinity: {}
# One constraint or a list. Missing fields are those of the default: this release's pods, over machines, by maxSkew 1, if possible.
topologySpreadConstraints:

# These add to the chart's fields or replace them, and null removes one. By default, pods meet the level `restricted` as user 1000.
podSecurityContext: {}
# Of the node's container.
securityContext: {}
# Such as `timeoutSeconds: 20`. There is a startupProbe only if it has a field.
readinessProbe: {}
livenessProbe: {}
startupProbe: {}

global:
  compatibility:
    openshift:
      # Whether the cluster chooses user and groups: force, disabled, or auto if it is OpenShift.
      adaptSecurityContext: auto

serviceAccount:
  create: false
  # Empty: the name of the release's objects with create, and otherwise the default account of the namespace.
  name: ''
  annotations: {}
  # Pods get no token unless this is true, or they discover targets or Alertmanagers.
  automountToken:

# annotations, labels, type, nodePort, externalTrafficPolicy, loadBalancerClass and loadBalancerSourceRanges of the Service for clients.
service: {}

ingress:
  # Empty: no Ingress.
  host: ''
  className: ''
  annotations: {}
  tlsSecret: ''
  # Whether the proxy asks for a log-in. If not, the nodes must.
  hasLogIn: false
  # Whether the proxy keeps each browser at one pod, or only programs use it. If not, a log-in needs security.gossipKeyFile.
  isSticky: false

# For the Prometheus operator.
serviceMonitor:
  enabled: false
  labels: {}
  # Further fields of the endpoint, such as basicAuth and tlsConfig.
  endpoint: {}
# The alerts, for the Prometheus operator.
prometheusRule:
  enabled: false
  labels: {}
  annotations: {}
# The dashboard, as a ConfigMap with the label grafana_dashboard.
dashboards:
  enabled: false
  labels: {}
  annotations: {}
