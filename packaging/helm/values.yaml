# See docs/deploy/kubernetes.md.

image:
  # An image built from packaging/container/Containerfile. Both values are required.
  repository: ""
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# The number of members. With 0, the cluster stops and keeps its data.
replicas: 3

# Keeps the cluster's state in Endpoints, or else in ConfigMaps. It cannot change after the installation.
# Set it to false if you only have the role "admin" or "edit" of the namespace, which cannot write Endpoints.
useEndpoints: true

# The name of the database, and of its owner, that the first start creates.
database: app

# A Secret with the keys superuser, replication, restapi, pgbouncer and app. By default, one is generated.
existingSecret: ""

# PostgreSQL, PgBouncer and the REST API require TLS. By default, a Job generates a CA and a certificate for ten years.
tls:
  enabled: true
  # A Secret with tls.crt, tls.key and ca.crt. The certificate must be valid for RELEASE.NAMESPACE.svc.
  existingSecret: ""
  certManager:
    enabled: false
    # An issuer that provides ca.crt, such as {kind: ClusterIssuer, name: internal}. By default, a new CA.
    issuerRef: {}
  # Further DNS names by which clients reach the cluster.
  extraNames: []
  clusterDomain: cluster.local

# From where postgres, replicator and pgbouncer_auth may log in with their passwords.
ownUsers:
  # From the Pods that have the cluster's certificate. That of tls.existingSecret must allow client authentication.
  certificate: true
  # From these networks without a certificate, such as [10.244.0.0/16].
  networks: []

# The chart's part of the dynamic configuration. A key that is removed here is removed there, and others are left
# alone. postgresql.parameters override those that each member derives from its resources.
dynamicConfig:
  synchronous_mode: true
  failsafe_mode: true
  haagent:
    # "on" promotes the synchronous standby about two seconds after the primary's node is lost, but changes a
    # guarantee: see docs/failures/early-takeover.md.
    early_takeover: "off"
  postgresql:
    use_pg_rewind: true
    # The rules for applications. They replace this default, and follow the lines for the cluster's own users.
    # pg_hba: [hostssl all all all scram-sha-256]
    parameters:
      max_connections: 200
      # The sessions of a lost node would otherwise keep their locks for two hours.
      tcp_keepalives_idle: 5
      tcp_keepalives_interval: 1
      tcp_keepalives_count: 4

# Merged into each member's haagent.yml. A change restarts the Pods.
localConfig: {}

# The section [global] of pgbackrest.conf. If it is not empty, the WAL is archived.
pgbackrest: {}

# With pgbackrest, when to test a restore, as a cron expression in UTC; "" for never. The test needs room for a second
# copy of the data, on the data volume or in localConfig.haagent.backup.scratch_dir.
restoreTestSchedule: "0 5 * * SUN"

# Creates the cluster from the backup of another one, whose repository is only read.
copyFrom: {}
#  cluster: production
#  claimName: production-backup       # a volume with the repository; or else:
#  pgbackrest: {repo1-type: s3, ...}
#  time: "2030-01-01 12:00:00+00"     # by default, the end of the archive

persistence:
  size: 10Gi
  # By default, the cluster's default class.
  storageClass: ""
  # A second volume for the WAL. Choose it at the installation.
  wal:
    enabled: false
    size: 10Gi
    storageClass: ""

services:
  primary: {type: ClusterIP, annotations: {}}
  replica: {type: ClusterIP, annotations: {}}
  pooler: {type: ClusterIP, annotations: {}}

# Closes the REST API to other Pods. Each list has the peers of an ingress rule. A sidecar that listens on a port needs
# a NetworkPolicy of its own.
networkPolicy:
  enabled: true
  # Who may connect to PostgreSQL and PgBouncer. By default, any address.
  clients: []
  # Who may connect to the REST API. With podMonitor, the default is the Pods of Prometheus in any namespace.
  monitoring: []

pgbouncer:
  enabled: false
  replicas: 2
  # Merged into the section [pgbouncer].
  settings: {}
  resources:
    requests: {cpu: 50m, memory: 64Mi}

podMonitor:
  # Needs the Prometheus Operator.
  enabled: false
  labels: {}

prometheusRule:
  # The rules cover all clusters that Prometheus scrapes, so enable them in only one release.
  enabled: false
  labels: {}

# PostgreSQL's memory settings follow the memory request. Its default is the memory limit, or else 512Mi.
# Do not set a CPU limit: it would also throttle the agent and its lease guard.
resources:
  requests: {cpu: 100m}

# Keeps the members on different nodes. The poolers only prefer different nodes.
antiAffinity:
  # A member stays pending rather than share a node. Set it to false only for a trial with fewer nodes than members: if
  # the leader and its synchronous standby share a node that is lost, no leader is elected.
  required: true
  topologyKey: kubernetes.io/hostname

# For the members. Its podAntiAffinity replaces antiAffinity.
affinity: {}
# A constraint without labelSelector selects the members.
topologySpreadConstraints: []

# The Pod label whose value is the member's site, such as topology.kubernetes.io/zone. See docs/failures/sites.md.
siteLabel: ""

# The time for the handover and the shutdown checkpoint.
terminationGracePeriodSeconds: 300

# How long an upgrade waits for a member that shows no progress, such as during crash recovery.
updateTimeoutSeconds: 900

# Any user ID works. On OpenShift, set runAsUser, runAsGroup and fsGroup to null, and useEndpoints to false.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 999
  runAsGroup: 999
  fsGroup: 999
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}

securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}

# To use another kind of probe, set the tcpSocket or httpGet below to null.
probes:
  # The agent opens its port only after it has reached the API server, and a restart would not help with that.
  startup:
    tcpSocket: {port: api}
    periodSeconds: 1
    failureThreshold: 3600
  liveness:
    httpGet: {port: api, path: /liveness}
    timeoutSeconds: 5
    failureThreshold: 6
    terminationGracePeriodSeconds: 30
  # Unlike /readiness, this check passes on a current replica while there is no leader to stream from.
  readiness:
    httpGet: {port: api, path: "/read-only?lag=64MB"}
    periodSeconds: 2
    # A negative response counts at once, but an agent that is merely slow stays ready for 30 s.
    timeoutSeconds: 10

serviceAccount:
  # For the members, such as the role that may use a bucket.
  annotations: {}

nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}
podLabels: {}
initContainers: []
sidecars: []
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
