# The manual explains these in docs/operating/kubernetes.md.

# Made of deploy/Dockerfile, such as registry.example/timbala:0.3.0.
image: timbala

# Nodes, in all zones together: 1, or 3 and more. Decommission a node before you lower this.
replicas: 3
# Three or more values of the label topology.kubernetes.io/zone. Set them at the first installation, and add further ones at the end.
zones: []

# For each node. It divides its memory by itself.
memory: 2Gi
cpu: 500m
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
  gossipKeyFile: ''
  # These three turn on TLS between nodes. The certificate has the names of all pods, such as timbala-0.timbala-nodes.
  certFile: ''
  keyFile: ''
  caFile: ''

# The configuration file, as a map or as text: rules, Alertmanagers, backups, the bucket. Nodes read changes without a restart.
config:
# Rule files by name, as maps or as text. `rule_files: [/etc/timbala-rules/*]` in config names them all.
ruleFiles: {}
# Further options of the nodes, without dashes in front, such as `replica-labels: prometheus_replica`.
options: {}
# Further variables, as in the description of a container.
env: []

# annotations, labels, imagePullSecrets, nodeSelector, priorityClassName, serviceAccountName and tolerations of the pods.
pod: {}

ingress:
  # Empty: no Ingress.
  host: ''
  className: ''
  annotations: {}
  tlsSecret: ''
  # Whether the proxy asks for a log-in. If not, the nodes must.
  hasLogIn: false

# For the Prometheus operator.
serviceMonitor:
  enabled: false
  labels: {}
  # Further fields of the endpoint, such as basicAuth and tlsConfig.
  endpoint: {}
