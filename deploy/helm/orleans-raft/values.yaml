# Only image.repository is required. docs/operate/kubernetes.md has examples.
image:
  repository: ""
  # By default the chart's version. An application must give its own.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

application:
  # false: the image of the Silo program. true: your own image, which calls UseOrleansRaft and listens on port 8080.
  enabled: false
  # Further silos that only host grains.
  otherSilos: 0
  livePath: /health/live
  readyPath: /health
  mayStopPath: /health/may-stop
  metricsPath: /metrics

# The silos that store data.
silos: 3
# How many silos hold each key: 1, 3 or 5. So many of the first pods are the seeds. It cannot be changed later.
copies: 3
storage:
  size: 10Gi
  # By default the cluster's default class.
  className: ""
# The memory holds the cache of rows: see docs/operate/sizing.md. A CPU limit would delay heartbeats.
resources:
  requests: { cpu: "1", memory: 2Gi }
  limits: { memory: 2Gi }
# RollingUpdate, or OnDelete for deploy/upgrade.
updateStrategy: RollingUpdate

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

tls:
  # generated: Helm makes the certificates once, for ten years. It must reach the cluster, so do not use it with `helm template`.
  # secret: secretName has ca.crt, tls.crt and tls.key.
  # cert-manager: it issues and renews them, with issuerRef or else with an authority of this release's own.
  source: generated
  secretName: ""
  issuerRef: {}
  # The name in the silos' certificate. Whoever can get a certificate with this name counts as a silo.
  siloName: silo
  # Lets clients and browsers connect with a token alone. It needs tokens.data.
  optionalClientCert: false

tokens:
  # A secret with the key "admin", and with "data" if that is on. By default Helm generates it once, as it does for TLS.
  secretName: ""
  # Whether clients need a token for data.
  data: false

backup:
  # s3://BUCKET/PREFIX, azure://CONTAINER/PREFIX, or /backups with claimName. Empty for no backups.
  to: ""
  continuous: false
  every: 1h
  keep: 7d
  # A secret whose key "key" encrypts the backups.
  keySecretName: ""
  # A secret whose keys become environment variables, such as AWS_ACCESS_KEY_ID.
  credentialsSecretName: ""
  # A ReadWriteMany claim, which is mounted at /backups.
  claimName: ""
  # A new cluster is restored from this destination.
  restoreFrom: ""
standby:
  # A new cluster follows this destination until it is promoted.
  follow: ""

page:
  # The Silo program serves the dashboard and the HTTP API with TLS, as the service RELEASE-page.
  enabled: false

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
podLabels: {}
podAnnotations: {}
# Further environment variables, as in a container. They can hold any setting, such as OrleansRaft__Groups.
env: []
