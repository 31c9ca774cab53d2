# The Prometheus of compose.yaml: scrapes itself and the nodes, and writes what it scrapes to the cluster.
global:
  scrape_interval: 15s
  external_labels:
    prometheus: compose

scrape_configs:
  - job_name: prometheus
    static_configs:
      - targets: ['localhost:9090']
  - job_name: timbala
    authorization: { credentials_file: /etc/tokens/prometheus }
    static_configs:
      - targets: ['timbala-1:9080', 'timbala-2:9080', 'timbala-3:9080']

remote_write:
  - url: http://timbala:9080/api/v1/write
    authorization: { credentials_file: /etc/tokens/prometheus }
