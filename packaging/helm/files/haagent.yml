{{- $host := ternary "hostssl" "host" .Values.tls.enabled -}}
{{- $wal := ternary "/var/lib/postgresql-wal/pg_wal" "" .Values.persistence.wal.enabled -}}
{{ include "haagent.dcs" . }}
restapi:
  listen: "*:8008"
{{- if .Values.tls.enabled }}
  certfile: /etc/tls/tls.crt
  keyfile: /etc/tls/tls.key
ctl:
  cacert: /etc/tls/ca.crt
  tls_server_name: {{ include "haagent.serverName" . }}
{{- end }}
bootstrap:
  initdb: [{encoding: UTF8}, data-checksums{{ with $wal }}, {waldir: {{ . }}}{{ end }}]
  {{- with .Values.copyFrom }}
  method: pgbackrest
  pgbackrest:
    command: >-
      pgbackrest --config=/etc/pgbackrest/source.conf --stanza={{ .cluster }}
      {{- with $wal }} --link-map=pg_wal={{ . }}{{ end }}
      {{- with .time }} --type=time --target-action=promote "--target={{ . }}"{{ end }} restore
    keep_existing_recovery_conf: true
    no_params: true
  {{- end }}
  post_bootstrap: bash /etc/haagent/bootstrap.sh {{ .Values.database }}
postgresql:
  listen: "*:5432"
  data_dir: /var/lib/postgresql/data
  bin_dir: /usr/lib/postgresql/bin
  pgpass: /tmp/pgpass
  use_unix_socket: true
  basebackup: {checkpoint: fast{{ with $wal }}, waldir: {{ . }}{{ end }}}
  authentication:
    superuser:
      username: postgres
      {{- include "haagent.ownLoginOptions" . | nindent 6 }}
    replication:
      username: replicator
      {{- include "haagent.ownLoginOptions" . | nindent 6 }}
  {{- if not (dig "postgresql" "pg_hba" nil .Values.dynamicConfig) }}
  pg_hba:
    - {{ $host }} all all all scram-sha-256
  {{- end }}
  parameters:
    unix_socket_directories: /run/postgresql
    {{- if .Values.tls.enabled }}
    ssl: "on"
    ssl_cert_file: /etc/tls/tls.crt
    ssl_key_file: /etc/tls/tls.key
    ssl_ca_file: /etc/tls/ca.crt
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
  tuning: {enabled: true}
  web: {listen: "127.0.0.1:8080"}
  {{- /* The primary's connection to its own Service can have the node as its source, which a list of clients excludes. */}}
  {{- if not (and .Values.networkPolicy.enabled .Values.networkPolicy.clients) }}
  client_addresses:
    {{- if .Values.pgbouncer.enabled }}
    - {{ .Release.Name }}-pooler:5432
    {{- end }}
    - {{ .Release.Name }}:5432
  {{- end }}
  {{- if .Values.pgbouncer.enabled }}
  pgbouncer:
    authentication: {{- include "haagent.consoleLogin" . | nindent 6 }}
    poolers:
      {{- range until (int .Values.pgbouncer.replicas) }}
      - {{ $.Release.Name }}-pooler-{{ . }}.{{ $.Release.Name }}-pods:6432
      {{- end }}
  {{- end }}
