# What Crunchy PGO gives the agent. One certificate stands for all of its certificates.
apiVersion: v1
kind: ConfigMap
metadata: {name: files}
data:
  cluster: |
    scope: db-ha
    kubernetes:
      namespace: NAMESPACE
      labels: {postgres-operator.crunchydata.com/cluster: db}
      scope_label: postgres-operator.crunchydata.com/patroni
      role_label: postgres-operator.crunchydata.com/role
      leader_label_value: master
      use_endpoints: true
    restapi: {cafile: /tls/ca.crt, certfile: /tmp/combined.pem, keyfile: null, verify_client: optional}
    ctl: {cacert: /tls/ca.crt, certfile: /tmp/combined.pem, keyfile: null, insecure: false}
    log: {type: json, dir: /pgdata, level: INFO, mode: "0660", file_num: 1, file_size: 25000000}
    watchdog: {mode: "off"}
    postgresql:
      pgpass: /tmp/.pgpass
      use_unix_socket: true
      create_replica_methods: [basebackup]
      basebackup: [waldir=/pgdata/pg_wal]
      authentication:
        replication: &login
          {username: _crunchyrepl, sslmode: verify-ca, sslrootcert: /tls/ca.crt, sslcert: /tls/tls.crt, sslkey: /tls/tls.key}
        rewind: *login
    bootstrap:
      dcs:
        synchronous_mode: false # Not in the original, but the replayed calls assume it.
        loop_wait: 10
        ttl: 30
        postgresql:
          use_pg_rewind: true
          use_slots: false
          parameters:
            {unix_socket_directories: /tmp, wal_level: logical, jit: "off",
             ssl: "on", ssl_ca_file: /tls/ca.crt, ssl_cert_file: /tls/tls.crt, ssl_key_file: /tls/tls.key}
          pg_hba:
            - local all,replication "postgres" peer
            - hostssl replication "_crunchyrepl" all cert
            - hostssl "postgres" "_crunchyrepl" all cert
            - host all "_crunchyrepl" all reject
            - hostssl all all all md5
  instance: |
    bootstrap: {method: initdb, initdb: [data-checksums, encoding=UTF8, waldir=/pgdata/pg_wal]}
    kubernetes: {}
    restapi: {}
    tags: {}
---
apiVersion: v1
kind: Service
metadata: {name: db-pods}
spec: {clusterIP: None, publishNotReadyAddresses: true, selector: {postgres-operator.crunchydata.com/cluster: db}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  replicas: 2
  serviceName: db-pods
  selector:
    matchLabels: &labels
      postgres-operator.crunchydata.com/cluster: db
      postgres-operator.crunchydata.com/patroni: db-ha
  template:
    metadata: {labels: *labels}
    spec:
      shareProcessNamespace: true
      securityContext:
        {runAsNonRoot: true, runAsUser: 999, fsGroup: 999, fsGroupChangePolicy: OnRootMismatch,
         seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: database
          image: localhost/haagent:test
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          command:
            - sh
            - -ec
            - |
              cat /tls/tls.key /tls/tls.crt >/tmp/combined.pem
              ln -sf /usr/bin/haagent /tmp/patroni
              ln -sf /usr/bin/haagentctl /tmp/patronictl
              exec patroni /etc/patroni
          env:
            - {name: PATH, value: "/tmp:/usr/lib/postgresql/bin:/usr/bin"}
            - {name: PATRONI_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: PATRONI_KUBERNETES_POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: PATRONI_KUBERNETES_PORTS, value: "- name: postgres\n  port: 5432\n  protocol: TCP\n"}
            - {name: PATRONI_POSTGRESQL_CONNECT_ADDRESS, value: "$(PATRONI_NAME).db-pods:5432"}
            - {name: PATRONI_POSTGRESQL_LISTEN, value: "*:5432"}
            - {name: PATRONI_POSTGRESQL_CONFIG_DIR, value: /pgdata/pg}
            - {name: PATRONI_POSTGRESQL_DATA_DIR, value: /pgdata/pg}
            - {name: PATRONI_RESTAPI_CONNECT_ADDRESS, value: "$(PATRONI_NAME).db-pods:8008"}
            - {name: PATRONI_RESTAPI_LISTEN, value: "*:8008"}
            - {name: PATRONICTL_CONFIG_FILE, value: /etc/patroni}
          livenessProbe: {httpGet: {port: 8008, path: /liveness, scheme: HTTPS}, initialDelaySeconds: 3, timeoutSeconds: 5}
          readinessProbe: {httpGet: {port: 8008, path: /readiness, scheme: HTTPS}, initialDelaySeconds: 3, timeoutSeconds: 5}
          volumeMounts:
            - {name: data, mountPath: /pgdata}
            - {name: files, mountPath: /etc/patroni}
            - {name: tls, mountPath: /tls}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: files
          configMap:
            name: files
            items:
              - {key: cluster, path: "~postgres-operator_cluster.yaml"}
              - {key: instance, path: "~postgres-operator_instance.yaml"}
        - {name: tls, secret: {secretName: tls, defaultMode: 0440}}
        - {name: tmp, emptyDir: {}}
  volumeClaimTemplates:
    - {metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
