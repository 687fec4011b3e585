# Three silos that keep their replicas on their own disks, and a database through which they find each other.
#   docker compose -f deploy/docker/compose.yaml up --build --detach
#   docker compose -f deploy/docker/compose.yaml run --rm kv put greeting hello
x-silo: &silo
  build: &build
    context: ../..
    dockerfile: deploy/docker/Dockerfile
  depends_on:
    schema:
      condition: service_completed_successfully
  # Longer than a silo takes to hand over its leadership (--stop-within).
  stop_grace_period: 30s
  restart: unless-stopped
  healthcheck: &healthcheck
    # Ready when each of its replicas follows a leader.
    test:
      - CMD
      - bash
      - -c
      - exec 3<>/dev/tcp/127.0.0.1/8080 && printf 'GET /health/ready HTTP/1.0\r\n\r\n' >&3 && grep -q '200 OK' <&3
    interval: 5s
    start_period: 60s

x-environment: &environment
  OrleansRaft__Nodes: silo-1,silo-2,silo-3
  OrleansRaft__Clustering: postgresql
  OrleansRaft__Database: Host=membership;Username=postgres;Password=change-me;Database=orleans

services:
  membership:
    image: postgres:17
    environment:
      POSTGRES_PASSWORD: change-me
      POSTGRES_DB: orleans
    volumes: ["membership:/var/lib/postgresql/data"]
    healthcheck:
      # Checks over TCP, because the server accepts TCP connections only after it has created its database.
      test: ["CMD", "pg_isready", "--host", "127.0.0.1", "--username", "postgres", "--dbname", "orleans"]
      interval: 2s
      start_period: 30s

  # Creates or upgrades the schema, then exits.
  schema:
    build: *build
    command: ["init-database"]
    environment: *environment
    depends_on:
      membership:
        condition: service_healthy

  silo-1:
    <<: *silo
    hostname: silo-1
    command: ["--name", "silo-1", "--address", "silo-1"]
    environment: *environment
    volumes: ["silo-1:/data"]

  silo-2:
    <<: *silo
    hostname: silo-2
    command: ["--name", "silo-2", "--address", "silo-2"]
    environment: *environment
    volumes: ["silo-2:/data"]

  silo-3:
    <<: *silo
    hostname: silo-3
    command: ["--name", "silo-3", "--address", "silo-3"]
    environment: *environment
    volumes: ["silo-3:/data"]

  kv:
    build: *build
    profiles: ["tools"]
    entrypoint: ["dotnet", "/opt/orleans-raft/kv/Orleans.Raft.Client.dll", "--gateways",
      "silo-1:30000,silo-2:30000,silo-3:30000"]

volumes:
  membership:
  silo-1:
  silo-2:
  silo-3:
