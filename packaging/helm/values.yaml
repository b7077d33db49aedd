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
useEndpoints: true

# The name of the database, and of its owner, that the first start creates.
database: app

# A Secret with the keys superuser, replication, restapi, pgbouncer and app. By default, one is generated.
existingSecret: ""

# A Secret with tls.crt and tls.key. With it, PostgreSQL and PgBouncer require TLS.
tlsSecret: ""

# Merged into the dynamic configuration at the first start, and at each `helm upgrade`.
dynamicConfig:
  synchronous_mode: true
  failsafe_mode: true
  haagent:
    # "on" replaces a lost node in about two seconds, but changes a guarantee: see docs/operate/early-takeover.md.
    early_takeover: observe
  postgresql:
    use_pg_rewind: true
    parameters:
      max_connections: 200

# Merged into each member's haagent.yml. A change restarts the Pods.
localConfig: {}

# The section [global] of pgbackrest.conf. If it is not empty, the WAL is archived.
pgbackrest: {}

persistence:
  size: 10Gi
  # By default, the cluster's default class.
  storageClass: ""

service:
  type: ClusterIP
  annotations: {}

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

# Do not set a CPU limit: it would also throttle the agent and its lease guard.
resources:
  requests: {cpu: 100m, memory: 512Mi}

antiAffinity:
  # With true, a member stays pending rather than share a node with another.
  required: false
  topologyKey: kubernetes.io/hostname

# The Pod label whose value is the member's site, such as topology.kubernetes.io/zone. See docs/operate/sites.md.
siteLabel: ""

# The time for the handover and the shutdown checkpoint.
terminationGracePeriodSeconds: 300

nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}
extraEnv: []
extraVolumes: []
extraVolumeMounts: []
