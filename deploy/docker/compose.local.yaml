# Three silos for a developer's machine, without a database.
#   docker compose -f deploy/docker/compose.local.yaml up --build --detach --wait
#   kv --gateways 127.0.0.1:30000,127.0.0.1:30001,127.0.0.1:30002 put greeting hello
# The dashboard is at http://localhost:8081. It and all clients need the token: export OrleansRaft__Token=local-development-only
name: orleans-raft-local

x-silo: &silo
  build: &build
    context: ../..
    dockerfile: deploy/docker/Dockerfile
  # Longer than a silo takes to hand over its leadership (--stop-within).
  stop_grace_period: 30s
  restart: unless-stopped
  environment:
    OrleansRaft__Nodes: silo-1,silo-2,silo-3
    OrleansRaft__Seeds: silo-1,silo-2,silo-3
    OrleansRaft__Http: "8081"
    # Unless data needs a token too, the dashboard listens only inside its container.
    OrleansRaft__AdminToken: local-development-only
    OrleansRaft__DataToken: local-development-data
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
  silo-1:
    <<: *silo
    hostname: silo-1
    command: ["--name", "silo-1", "--address", "silo-1", "--gateway-port", "30000"]
    ports: ["127.0.0.1:30000:30000", "127.0.0.1:8081:8081"]
    volumes: ["silo-1:/data"]

  silo-2:
    <<: *silo
    hostname: silo-2
    command: ["--name", "silo-2", "--address", "silo-2", "--gateway-port", "30001"]
    ports: ["127.0.0.1:30001:30001", "127.0.0.1:8082:8081"]
    volumes: ["silo-2:/data"]

  silo-3:
    <<: *silo
    hostname: silo-3
    command: ["--name", "silo-3", "--address", "silo-3", "--gateway-port", "30002"]
    ports: ["127.0.0.1:30002:30002", "127.0.0.1:8083:8081"]
    volumes: ["silo-3:/data"]

  kv:
    build: *build
    profiles: ["tools"]
    environment:
      OrleansRaft__Token: local-development-only
    entrypoint: ["dotnet", "/opt/orleans-raft/kv/Orleans.Raft.Client.dll", "--gateways",
      "silo-1:30000,silo-2:30001,silo-3:30002"]

volumes:
  silo-1:
  silo-2:
  silo-3:
