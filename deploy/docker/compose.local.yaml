# Three silos for a developer's machine, without a database.
#   docker compose -f deploy/docker/compose.local.yaml up --build --detach --wait
#   export OrleansRaft__Token=$(docker compose -f deploy/docker/compose.local.yaml exec silo-1 cat /secrets/admin)
#   kv put greeting hello
# The dashboard is at http://localhost:8081, and asks for that token. /secrets/data is a token for applications.
name: orleans-raft-local

x-silo: &silo
  build: &build
    context: ../..
    dockerfile: deploy/docker/Dockerfile
  depends_on:
    secrets:
      condition: service_completed_successfully
  # Longer than a silo takes to hand over its leadership (--stop-within).
  stop_grace_period: 30s
  restart: unless-stopped
  environment:
    OrleansRaft__Nodes: silo-1,silo-2,silo-3
    OrleansRaft__Seeds: silo-1,silo-2,silo-3
    OrleansRaft__Http: "8081"
    OrleansRaftSecretFile: /secrets/cluster
    OrleansRaft__AdminTokenFile: /secrets/admin
    OrleansRaft__DataTokenFile: /secrets/data
  healthcheck:
    # Ready when each of its replicas follows a leader.
    test:
      - CMD
      - bash
      - -c
      - exec 3<>/dev/tcp/127.0.0.1/8080 && printf 'GET /health/ready HTTP/1.0\r\n\r\n' >&3 && grep -q '200 OK' <&3
    interval: 5s
    start_period: 60s

# Orleans' client connects only if a gateway is published under its own port, so each silo has another one.
services:
  # Makes the secrets at the first start, then exits.
  secrets:
    build: *build
    entrypoint: ["bash", "/opt/orleans-raft/make-secrets", "/secrets"]
    volumes: ["secrets:/secrets"]

  silo-1:
    <<: *silo
    hostname: silo-1
    command: ["--name", "silo-1", "--address", "silo-1", "--gateway-port", "30000"]
    ports: ["127.0.0.1:30000:30000", "127.0.0.1:8081:8081"]
    volumes: ["silo-1:/data", "secrets:/secrets:ro"]

  silo-2:
    <<: *silo
    hostname: silo-2
    command: ["--name", "silo-2", "--address", "silo-2", "--gateway-port", "30001"]
    ports: ["127.0.0.1:30001:30001", "127.0.0.1:8082:8081"]
    volumes: ["silo-2:/data", "secrets:/secrets:ro"]

  silo-3:
    <<: *silo
    hostname: silo-3
    command: ["--name", "silo-3", "--address", "silo-3", "--gateway-port", "30002"]
    ports: ["127.0.0.1:30002:30002", "127.0.0.1:8083:8081"]
    volumes: ["silo-3:/data", "secrets:/secrets:ro"]

  kv:
    build: *build
    profiles: ["tools"]
    environment:
      OrleansRaftSecretFile: /secrets/cluster
    volumes: ["secrets:/secrets:ro"]
    entrypoint: ["dotnet", "/opt/orleans-raft/kv/Orleans.Raft.Client.dll", "--gateways",
      "silo-1:30000,silo-2:30001,silo-3:30002"]

volumes:
  secrets:
  silo-1:
  silo-2:
  silo-3:
