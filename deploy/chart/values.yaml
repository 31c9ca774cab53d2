# The manual explains these in docs/operating/kubernetes.md.

# The image built from deploy/Dockerfile: a string such as registry.example/timbala:0.11.0, or a map of registry, repository, tag and
# pullPolicy. The default is timbala.
image:

# The number of nodes across all zones: 1, or at least 3. Decommission a node before you lower this.
replicas: 3
# Three or more values of the label topology.kubernetes.io/zone. Set them at the first installation, and add further ones at the end.
zones: []

# Resources of each node. A node sizes its caches and buffers from this memory, and needs at least 384Mi.
memory: 2Gi
cpu: 500m
# Additional requests and limits. They take precedence over memory and cpu.
resources: {}
# Kubernetes does not let an upgrade change these.
volume:
  size: 100Gi
  storageClass: ''
# A time, a size, or both: 5y,500GB. Without a size, a full volume refuses writes, and no sample is deleted early.
retention: 5y

# Required: an existing Secret whose entry timbala.key protects the cluster. The chart generates none, because Argo CD would replace it.
#   kubectl create secret generic timbala-key --from-literal=timbala.key="$(openssl rand -base64 32)"
keySecret: ''
# Required without a web configuration file: none, or what clients may do without a token, such as read,write. As --allow-anonymous.
allowAnonymous: ''

# Names of further Secrets. Each of their keys becomes a file in /etc/timbala, so no two may have the same key.
secrets: []
# Each file below is the name of a key in one of these Secrets.
security:
  # The web configuration file, for authentication, roles and HTTPS.
  webConfigFile: ''
  # Whether that file has tls_server_config, and whether it requires client certificates. The probes and the preStop hook need this.
  https: false
  clientCertificates: false
  # A key in place of keySecret.
  gossipKeyFile: ''
  # These three turn on TLS between nodes. The certificate must have the names of all pods, such as timbala-0.timbala-nodes.
  certFile: ''
  keyFile: ''
  caFile: ''

# The configuration file, as a map or as text: jobs, rules, Alertmanagers, backups, the bucket. Nodes reload it without a restart.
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
  # Further directories that monitors may read, such as Istio's /etc/prom-certs. Mount them with extraVolumeMounts.
  directories: []
# Rule files by name, as maps or as text. `rule_files: [/etc/timbala-rules/*]` in config names them all.
ruleFiles: {}
# Additional flags of the nodes, without the leading dashes, such as `replica-labels: replica`.
options: {}
# Additional environment variables, as in a container spec.
env: []
envFrom: []

# As in a pod spec. The mounts apply to the node's container, and a mount at /tmp replaces the chart's.
extraVolumes: []
extraVolumeMounts: []
extraContainers: []
initContainers: []
imagePullSecrets: []
priorityClassName: ''
podAnnotations: {}
podLabels: {}
# Annotations of the StatefulSets.
annotations: {}

nodeSelector: {}
tolerations: []
# With zones, the chart adds the zone to it.
affinity: {}
# One constraint or a list. Omitted fields keep the default, which spreads this release's pods over machines with maxSkew 1 if possible.
topologySpreadConstraints:

# These add to the chart's fields or replace them, and null removes one. By default, pods run as user 1000 and meet the
# `restricted` Pod Security Standard.
podSecurityContext: {}
# The same for the node's container.
securityContext: {}
# Overrides for the probes, such as `timeoutSeconds: 20`. A startupProbe is added only if you set one of its fields.
readinessProbe: {}
livenessProbe: {}
startupProbe: {}

global:
  compatibility:
    openshift:
      # Whether Kubernetes assigns the user and group ids: force, disabled, or auto, which does so only on OpenShift.
      adaptSecurityContext: auto

serviceAccount:
  create: false
  # If this is empty, a created account is named after the release. Without create, pods use the namespace's default account.
  name: ''
  annotations: {}
  # Pods get no token unless this is true, or they discover targets or Alertmanagers.
  automountToken:

# annotations, labels, type, nodePort, externalTrafficPolicy, loadBalancerClass and loadBalancerSourceRanges of the Service for clients.
service: {}

ingress:
  # An Ingress is created only if this is set.
  host: ''
  className: ''
  annotations: {}
  tlsSecret: ''
  # Whether the proxy authenticates users. If not, the nodes must.
  hasLogIn: false

# A ServiceMonitor with which the Prometheus Operator scrapes the nodes.
serviceMonitor:
  enabled: false
  labels: {}
  # Further fields of the endpoint, such as authorization and tlsConfig.
  endpoint: {}
# Timbala's own alerts, as a PrometheusRule for the Prometheus Operator.
prometheusRule:
  enabled: false
  labels: {}
  annotations: {}
# The dashboard, as a ConfigMap with the label grafana_dashboard.
dashboards:
  enabled: false
  labels: {}
  annotations: {}
