# What the Zalando operator and its image Spilo give the agent. The settings under "haagent" are the only addition.
apiVersion: v1
kind: ConfigMap
metadata: {name: files}
data:
  postgres.yml: |
    scope: db
    haagent: {allow_unauthenticated_commands: true}
    restapi: {listen: ":8008", connect_address: "POD_IP:8008"}
    kubernetes:
      namespace: NAMESPACE
      labels: {application: spilo}
      scope_label: cluster-name
      role_label: spilo-role
      leader_label_value: master
      standby_leader_label_value: master
      bootstrap_labels: {critical-operation: "true"}
      bypass_api_service: true
      use_configmaps: "true"
      service_host: 10.96.0.1
      service_port: "443"
      service_port_https: "443"
      port: tcp://10.96.0.1:443
      port_443_tcp: tcp://10.96.0.1:443
      port_443_tcp_addr: 10.96.0.1
      port_443_tcp_port: "443"
      port_443_tcp_proto: tcp
    bootstrap:
      initdb: [{auth-host: md5}, {auth-local: trust}]
      post_init: /bin/true "zalandos"
      users: {zalandos: {password: "", options: [CREATEDB, NOLOGIN]}}
      dcs:
        synchronous_mode: false # Not in the original, but the replayed calls assume it.
        loop_wait: 10
        maximum_lag_on_failover: 33554432
        postgresql:
          use_pg_rewind: true
          parameters: {wal_level: hot_standby, archive_mode: "on", archive_timeout: 1800s}
    postgresql:
      name: POD_NAME
      listen: "*:5432"
      connect_address: POD_IP:5432
      data_dir: /pgdata/pgroot/data
      bin_dir: /usr/lib/postgresql/bin
      pgpass: /tmp/pgpass
      use_unix_socket: true
      use_unix_socket_repl: true
      create_replica_method: [wal_e, basebackup]
      wal_e: {command: /bin/false, no_master: 1, retries: 2, threshold_megabytes: 102400}
      basebackup: {checkpoint: fast}
      callbacks: {on_role_change: /bin/true zalandos true}
      parameters: {archive_command: /bin/true}
      pg_hba: [local all all trust, host replication standby all md5, host all all all md5]
      authentication:
        superuser: {username: postgres, password: first}
        replication: {username: standby, password: second}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  replicas: 2
  selector: {matchLabels: &labels {application: spilo, cluster-name: db}}
  template:
    metadata: {labels: *labels}
    spec:
      securityContext: {runAsNonRoot: true, runAsUser: 999, fsGroup: 999, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: postgres
          image: localhost/haagent:test
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          args:
            - sh
            - -ec
            - |
              sed "s/POD_IP/$POD_IP/; s/POD_NAME/$HOSTNAME/" /files/postgres.yml >/tmp/postgres.yml
              ln -sf /usr/bin/haagent /tmp/patroni
              exec env -i PATH=$PATH $(env | grep ^KUBERNETES_SERVICE) /tmp/patroni /tmp/postgres.yml
          env: [{name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}]
          readinessProbe: {httpGet: {port: 8008, path: /readiness}, periodSeconds: 10, timeoutSeconds: 5}
          volumeMounts: [{name: data, mountPath: /pgdata}, {name: files, mountPath: /files}]
      volumes: [{name: files, configMap: {name: files}}, {name: data, emptyDir: {}}]
