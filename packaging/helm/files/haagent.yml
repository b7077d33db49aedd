{{- $host := empty .Values.tlsSecret | ternary "host" "hostssl" -}}
{{ include "haagent.dcs" . }}
restapi:
  listen: "*:8008"
bootstrap:
  initdb: [{encoding: UTF8}, data-checksums]
  post_bootstrap: bash /etc/haagent/bootstrap.sh {{ .Values.database }}
postgresql:
  listen: "*:5432"
  data_dir: /var/lib/postgresql/data
  bin_dir: /usr/lib/postgresql/bin
  pgpass: /tmp/pgpass
  use_unix_socket: true
  basebackup: {checkpoint: fast}
  authentication:
    superuser: {username: postgres}
    replication: {username: replicator}
  {{- if not (dig "postgresql" "pg_hba" nil .Values.dynamicConfig) }}
  pg_hba:
    - local all all peer
    - {{ $host }} replication replicator all scram-sha-256
    - {{ $host }} all all all scram-sha-256
  {{- end }}
  parameters:
    unix_socket_directories: /run/postgresql
    {{- if .Values.tlsSecret }}
    ssl: "on"
    ssl_cert_file: /etc/tls/tls.crt
    ssl_key_file: /etc/tls/tls.key
    {{- end }}
    {{- if .Values.pgbackrest }}
    archive_mode: "on"
    archive_command: pgbackrest --stanza={{ .Release.Name }} archive-push %p
  recovery_conf:
    restore_command: pgbackrest --stanza={{ .Release.Name }} archive-get %f "%p"
    {{- end }}
watchdog:
  mode: "off"
haagent:
  web: {listen: "127.0.0.1:8080"}
  {{- if .Values.pgbouncer.enabled }}
  pgbouncer:
    authentication: {{- include "haagent.consoleLogin" . | nindent 6 }}
    poolers:
      {{- range until (int .Values.pgbouncer.replicas) }}
      - {{ $.Release.Name }}-pooler-{{ . }}.{{ $.Release.Name }}-pods:6432
      {{- end }}
  {{- end }}
