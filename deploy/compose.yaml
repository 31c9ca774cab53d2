# Three nodes, and a Prometheus that writes to them: docker compose -f deploy/compose.yaml up
# All containers are on one machine here, so this is for trying a cluster, not for keeping samples safe.
name: timbala

x-node: &node
  image: timbala
  # The first service builds it. An image of this name in a registry would be somebody else's.
  pull_policy: never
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
  timbala-1:
    <<: *node
    build:
      context: ..
      dockerfile: deploy/Dockerfile
    hostname: timbala-1
    ports: ['127.0.0.1:9080:9080']
    volumes: ['timbala-1:/var/lib/timbala']
  timbala-2:
    <<: *node
    depends_on: [timbala-1]
    hostname: timbala-2
    ports: ['127.0.0.1:9081:9080']
    volumes: ['timbala-2:/var/lib/timbala']
  timbala-3:
    <<: *node
    depends_on: [timbala-1]
    hostname: timbala-3
    ports: ['127.0.0.1:9082:9080']
    volumes: ['timbala-3:/var/lib/timbala']
  prometheus:
    image: prom/prometheus:v3.16.0
    ports: ['127.0.0.1:9090:9090']
    volumes: ['./prometheus.yml:/etc/prometheus/prometheus.yml:ro']
    restart: unless-stopped

volumes:
  timbala-1:
  timbala-2:
  timbala-3:
