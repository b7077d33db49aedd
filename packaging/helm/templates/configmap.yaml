{{- $config := tpl (.Files.Get "files/haagent.yml") . | fromYaml }}
{{- $config = mergeOverwrite $config (dict "bootstrap" (dict "dcs" .Values.dynamicConfig)) .Values.localConfig }}
{{- $other := ternary "ConfigMap" "Endpoints" .Values.useEndpoints }}
{{- if lookup "v1" $other .Release.Namespace (print .Release.Name "-sync") }}
{{- fail (printf "useEndpoints must stay %t, because this cluster keeps its state in %s objects." (not .Values.useEndpoints) $other) }}
{{- end }}
{{- if not (regexMatch "^[a-z][a-z0-9-]{0,39}$" .Release.Name) }}
{{- fail "The name of the release must begin with a letter, and have at most 40 letters, digits and hyphens." }}
{{- end }}
{{- if regexMatch "-(config|failover|leader|sync)$" .Release.Name }}
{{- fail "The name of the release must not end with -config, -failover, -leader or -sync, like the objects of another cluster." }}
{{- end }}
{{- /* Parallel management stops all surplus Pods at once, so the leader would have no member to hand over to. */}}
{{- $wanted := int .Values.replicas }}
{{- $present := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name | dig "spec" "replicas" 0 | int }}
{{- if and $wanted (gt (sub $present $wanted) 1) }}
{{- fail (printf "replicas cannot drop from %d to %d at once. Remove one member at a time." $present $wanted) }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata: {{- include "haagent.metadata" (list . "-files") | nindent 2 }}
data:
  haagent.yml: | {{- toYaml $config | nindent 4 }}
  dynamic.yml: | {{- toYaml .Values.dynamicConfig | nindent 4 }}
  bootstrap.sh: | {{- .Files.Get "files/bootstrap.sh" | nindent 4 }}
  pgbackrest.conf: |
    [global]
    {{- $options := dict "log-level-file" "off" "start-fast" "y" "spool-path" "/var/lib/postgresql/spool" }}
    {{- range $name, $value := .Values.pgbackrest }}
    {{- $_ := set $options $name (kindIs "bool" $value | ternary (empty $value | ternary "n" "y") $value) }}
    {{- end }}
    {{- include "haagent.ini" $options | indent 4 }}

    [{{ .Release.Name }}]
    pg1-path=/var/lib/postgresql/data
