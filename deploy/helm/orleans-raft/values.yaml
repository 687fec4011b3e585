# Only image.repository is required. docs/operate/kubernetes.md explains the chart, and has examples.

# For a chart that has this one as a dependency, with "condition: orleans-raft.enabled".
enabled: true
# Objects are named after the release. nameOverride makes that RELEASE-NAME, and fullnameOverride replaces it.
# The volumes belong to the name, so it cannot be changed later.
nameOverride: ""
fullnameOverride: ""

image:
  repository: ""
  # By default the chart's version. An application must give its own.
  tag: ""
  # sha256:..., to pin the image.
  digest: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

application:
  # false: the image of the Silo program. true: your own image, which calls UseOrleansRaft and listens on port 8080.
  enabled: false
  # Further silos that only host grains.
  otherSilos: 0
  # Scales those silos by their use of the processor, from otherSilos up.
  autoscaling:
    enabled: false
    maxReplicas: 20
    targetCPUUtilizationPercentage: 70
  livePath: /health/live
  readyPath: /health
  mayStopPath: /health/may-stop
  metricsPath: /metrics

# The silos that store data.
silos: 3
# The number of replicas of each key: 1, 3 or 5. That many of the first pods are the seeds. It cannot be changed later.
copies: 3
storage:
  # To raise it later, see docs/operate/kubernetes.md#larger-volumes.
  size: 10Gi
  # By default the cluster's default class.
  className: ""
  # For the claims.
  labels: {}
  annotations: {}
# The memory holds the cache of rows: see docs/operate/deploying.md#memory. A CPU limit would delay heartbeats.
resources:
  requests: { cpu: "1", memory: 2Gi }
  limits: { memory: 2Gi }
# RollingUpdate, or OnDelete for deploy/upgrade.
updateStrategy: RollingUpdate
disruptionBudget:
  # Lets a drain evict only one silo at a time.
  enabled: true

# Turn this off only to try the store on fewer machines than silos.
oneSiloPerNode: true
zones:
  # Whether a pod waits if it would make the zones uneven.
  required: false
  # Gives each silo its pod's label topology.kubernetes.io/zone, so that a key's copies are in different zones although
  # there are more silos than zones. Your cluster must copy that label from nodes to pods.
  fromPodLabel: false
nodeSelector: {}
tolerations: []
# Added to the rule of oneSiloPerNode.
affinity: {}
# Without a labelSelector, a constraint counts the silos. One for topology.kubernetes.io/zone replaces the chart's own.
topologySpreadConstraints: []
priorityClassName: ""

# A Secret whose key "secret" is the cluster's secret. By default Helm generates RELEASE-secret once. `helm template` and
# Argo CD generate nothing, so the pods wait until you have created the Secret.
secretName: ""

# The cluster's secret encrypts all traffic between silos and clients. Certificates are for teams with their own authority.
tls:
  # Empty: no certificates, except that a release keeps those that the chart of 0.7.0 has generated.
  # secret: secretName has ca.crt, tls.crt and tls.key.
  # cert-manager: it issues and renews them, with issuerRef or else with an authority of this release's own.
  # none: drops the release's certificates. Every silo must have the cluster's secret, and every client a token.
  source: ""
  secretName: ""
  issuerRef: {}
  # The name in the silos' certificate. Whoever can get a certificate with this name counts as a silo.
  siloName: silo
  # Lets clients and browsers connect with a token alone. It needs tokens.data.
  optionalClientCert: false

tokens:
  # A Secret with the key "admin", and with "data" if that is on. By default Helm generates RELEASE-tokens once.
  secretName: ""
  # Whether the silos accept the key "data", and demand it of clients with a certificate too. Without certificates, they
  # always accept the generated one.
  data: false

backup:
  # s3://BUCKET/PREFIX, azure://CONTAINER/PREFIX, or /backups with claimName. Only "none" ends a release's backups.
  to: ""
  # Off by default. Once it is on, only false turns it off.
  # continuous: true
  every: 1h
  keep: 7d
  # A secret whose key "key" encrypts the backups. Only "none" takes a release's key away.
  keySecretName: ""
  # A secret whose keys become environment variables, such as AWS_ACCESS_KEY_ID.
  credentialsSecretName: ""
  # A ReadWriteMany claim, which is mounted at /backups.
  claimName: ""
  # A new cluster is restored from this destination, which must hold a backup.
  restoreFrom: ""
# If a new cluster refuses to begin empty, as beside the backups of an earlier one, its log names the word for this.
beginEmpty: ""
standby:
  # A new cluster follows this destination until it is promoted.
  follow: ""

page:
  # The Silo program serves the dashboard and the HTTP API as the service RELEASE-page. Callers need a token.
  # It speaks HTTPS if the silos have certificates. Otherwise give its ingress TLS, or use a port-forward.
  enabled: false
# The service of the dashboard, or that of an application. Orleans clients need each pod's own address instead.
service:
  type: ClusterIP
  annotations: {}
# An ingress for that service. The dashboard's ingress must be among networkPolicy.clients.
ingress:
  enabled: false
  className: ""
  annotations: {}
  # Such as { host: shop.example, paths: [{ path: /, pathType: Prefix }] }.
  hosts: []
  tls: []

# These need the Prometheus operator.
podMonitor:
  enabled: false
  interval: 15s
  labels: {}
alerts:
  # The rules cover all clusters that a Prometheus scrapes, so turn them on in one release.
  enabled: false
  labels: {}

# Only this release's pods reach the silos' own port. Each list holds peers as in a NetworkPolicy's "from".
networkPolicy:
  enabled: true
  # Who reaches the gateway, the seeds and the dashboard: by default, the pods of this namespace.
  clients:
    - podSelector: {}
  # Who reaches port 8080, with probes, metrics and an application's endpoints. An empty list admits everybody.
  web: []

clusterDomain: cluster.local
# An account of yours, as for a workload identity that may write the backups.
serviceAccountName: ""
serviceAccount:
  # Creates the account, with serviceAccountName or else as RELEASE-silos.
  create: false
  annotations: {}
  # The store never calls Kubernetes' API, but your application may.
  automount: false

# Leaves the ids of the user and the groups to the platform, as OpenShift demands. Otherwise they are 1654.
platformAssignsUser: false
# These override fields of the chart's own contexts, which meet the Pod Security level "restricted".
podSecurityContext: {}
securityContext: {}

# Each probe takes initialDelaySeconds, timeoutSeconds and failureThreshold.
startupProbe: {}
livenessProbe: {}
readinessProbe: {}
# 0 means 90 for silos that store data, and 30 for others. Raise it together with the setting StopWithin.
terminationGracePeriodSeconds: 0

# For all objects. The pods get the labels too.
commonLabels: {}
commonAnnotations: {}
podLabels: {}
podAnnotations: {}

# Further environment variables, as in a container. They can hold any setting, such as OrleansRaft__Groups, and replace
# the chart's own variables of the same name. Only the silo checks them, when it starts.
env: []
envFrom: []
# These are added to the pod as they are.
volumes: []
volumeMounts: []
initContainers: []
extraContainers: []
# Further objects of the release, such as an HTTPRoute. They may contain Helm's templates.
extraObjects: []
