# Three nodes on one machine. Create the files in ./secrets first; see docs/start/production.md.
#
# Each node has a fixed address, so that it can join further networks. If 10.73.80.0/24
# is in use, set SUBNET_PREFIX to three other octets.
name: murmurate

x-environment: &environment
  MURMURATE_CLUSTER_JOIN: ${SUBNET_PREFIX:-10.73.80}.11:7381,${SUBNET_PREFIX:-10.73.80}.12:7381,${SUBNET_PREFIX:-10.73.80}.13:7381
  MURMURATE_CLUSTER_SECRET_FILE: /run/secrets/cluster-secret
  MURMURATE_HTTP_CHECK_TOKENS_FILE: /run/secrets/check-token
  MURMURATE_HTTP_AUTH_TOKENS_FILE: /run/secrets/admin-token
  MURMURATE_NODE_SHUTDOWN_TIMEOUT: 30s
  MURMURATE_TOKEN_FILE: /run/secrets/admin-token # for `docker compose exec node1 /murmurate ...`

x-node: &node
  image: ${IMAGE:-ghcr.io/murmurate/murmurate:latest}
  restart: unless-stopped
  stop_grace_period: 65s # above http.shutdown_delay plus node.shutdown_timeout
  mem_limit: 512m # also sets the default of limiter.max_keys
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  secrets: [cluster-secret, check-token, admin-token]
  healthcheck:
    test: [CMD, /murmurate, healthcheck]
    interval: 5s
    timeout: 6s
    start_period: 60s # a node can wait 45 s for its cluster

services:
  node1:
    <<: *node
    command: [serve, --name, node1]
    environment:
      <<: *environment
      MURMURATE_CLUSTER_ADVERTISE: ${SUBNET_PREFIX:-10.73.80}.11
    networks:
      default: {ipv4_address: "${SUBNET_PREFIX:-10.73.80}.11", aliases: [murmurate]}
    ports: ["127.0.0.1:7380:7380"]
    volumes: ["./config:/etc/murmurate:ro", "node1:/var/lib/murmurate"]

  node2:
    <<: *node
    command: [serve, --name, node2]
    environment:
      <<: *environment
      MURMURATE_CLUSTER_ADVERTISE: ${SUBNET_PREFIX:-10.73.80}.12
    networks:
      default: {ipv4_address: "${SUBNET_PREFIX:-10.73.80}.12", aliases: [murmurate]}
    ports: ["127.0.0.1:7480:7380"]
    volumes: ["./config:/etc/murmurate:ro", "node2:/var/lib/murmurate"]

  node3:
    <<: *node
    command: [serve, --name, node3]
    environment:
      <<: *environment
      MURMURATE_CLUSTER_ADVERTISE: ${SUBNET_PREFIX:-10.73.80}.13
    networks:
      default: {ipv4_address: "${SUBNET_PREFIX:-10.73.80}.13", aliases: [murmurate]}
    ports: ["127.0.0.1:7580:7380"]
    volumes: ["./config:/etc/murmurate:ro", "node3:/var/lib/murmurate"]

networks:
  default:
    ipam:
      config:
        - subnet: ${SUBNET_PREFIX:-10.73.80}.0/24
          ip_range: ${SUBNET_PREFIX:-10.73.80}.128/25 # other containers cannot take a stopped node's address

volumes:
  node1:
  node2:
  node3:

secrets:
  cluster-secret: {file: ./secrets/cluster-secret}
  check-token: {file: ./secrets/check-token}
  admin-token: {file: ./secrets/admin-token}
