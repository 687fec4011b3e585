# A silo and the kv tool. Build from the repository's root:
#   docker build -f deploy/docker/Dockerfile -t orleans-raft .
FROM mcr.microsoft.com/dotnet/sdk:10.0 AS build
WORKDIR /source
COPY . .
RUN dotnet publish Silo -c Release -o /published/silo && dotnet publish Client -c Release -o /published/kv

FROM mcr.microsoft.com/dotnet/aspnet:10.0
COPY --from=build /published /opt/orleans-raft
COPY deploy/docker/make-secrets /opt/orleans-raft/
# A new volume gets the owner of the folder on which it is mounted.
RUN mkdir /data /secrets && chown $APP_UID /data /secrets
USER $APP_UID
WORKDIR /data
# For seeds, for other silos, for clients, for health checks.
EXPOSE 11110 11111 30000 8080
ENV ORLEANS_RAFT_IMAGE=true \
    OrleansRaft__Data=/data \
    OrleansRaft__ListenAny=true \
    OrleansRaft__HealthPort=8080
# On SIGTERM the silo hands over its leadership, finishes running calls, and leaves the cluster.
STOPSIGNAL SIGTERM
ENTRYPOINT ["dotnet", "/opt/orleans-raft/silo/Orleans.Raft.Silo.dll"]
