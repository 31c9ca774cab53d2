# Three nodes, and a Prometheus that writes to them: docker compose -f deploy/compose.yaml up
# All containers are on one machine here, so this is for trying a cluster, not for keeping samples safe.
name: timbala

x-program: &program
  image: timbala
  # The service `key` builds it. An image of this name in a registry would be somebody else's.
  pull_policy: never
  environment:
    TIMBALA_KEY_FILE: /etc/timbala/key

x-node: &node
  <<: *program
  depends_on:
    key: { condition: service_completed_successfully }
  # A node is known to the others by its host name, which is the name of its service.
  command: --peers=timbala-1,timbala-2,timbala-3 --retention=1y,20GB
  # Prometheus tries each of the three containers that have this name.
  networks:
    default:
      aliases: [timbala]
  # A node divides what its container may use.
  mem_limit: 1g
  restart: unless-stopped
  stop_grace_period: 30s

services:
  # Writes the key at the first start, and keeps it later.
  key:
    <<: *program
    build:
      context: ..
      dockerfile: deploy/Dockerfile
    command: key create /etc/timbala/key
    volumes: ['key:/etc/timbala']
  timbala-1:
    <<: *node
    hostname: timbala-1
    ports: ['127.0.0.1:9080:9080']
    volumes: ['timbala-1:/var/lib/timbala', 'key:/etc/timbala:ro']
  timbala-2:
    <<: *node
    hostname: timbala-2
    ports: ['127.0.0.1:9081:9080']
    volumes: ['timbala-2:/var/lib/timbala', 'key:/etc/timbala:ro']
  timbala-3:
    <<: *node
    hostname: timbala-3
    ports: ['127.0.0.1:9082:9080']
    volumes: ['timbala-3:/var/lib/timbala', 'key:/etc/timbala:ro']
  # Writes the token of Prometheus as soon as the cluster has formed. Prometheus runs as another user, and is the only one with this volume.
  tokens:
    <<: *program
    depends_on: [timbala-1, timbala-2, timbala-3]
    entrypoint:
      - sh
      - -ec
      - |
        cd /var/lib/timbala
        for attempt in $$(seq 100); do
          [ -e prometheus ] && break
          timbala token create prometheus-$$(date +%s) --role=read,write --output=prometheus --http-addr=timbala-1:9080 || sleep 3
        done
        chmod 644 prometheus
    volumes: ['tokens:/var/lib/timbala', 'key:/etc/timbala:ro']
  prometheus:
    image: prom/prometheus:v3.16.0
    depends_on:
      tokens: { condition: service_completed_successfully }
    ports: ['127.0.0.1:9090:9090']
    volumes: ['./prometheus.yml:/etc/prometheus/prometheus.yml:ro', 'tokens:/etc/tokens:ro']
    restart: unless-stopped

volumes:
  key:
  tokens:
  timbala-1:
  timbala-2:
  timbala-3:
