{{/* The labels that select the members. No other Pod may have both. */}}
{{- define "haagent.memberLabels" -}}
app.kubernetes.io/name: haagent
cluster-name: {{ .Release.Name | quote }}
{{- end }}

{{- define "haagent.poolerLabels" -}}
app.kubernetes.io/name: pgbouncer
cluster-name: {{ .Release.Name | quote }}
{{- end }}

{{/* Takes the root context and the suffix of the name. */}}
{{- define "haagent.metadata" -}}
{{- $root := first . -}}
name: {{ print $root.Release.Name (last .) | quote }}
namespace: {{ $root.Release.Namespace | quote }}
labels:
  app.kubernetes.io/name: haagent
  app.kubernetes.io/instance: {{ $root.Release.Name | quote }}
  app.kubernetes.io/managed-by: {{ $root.Release.Service }}
{{- end }}

{{- define "haagent.secretName" -}}
{{ .Values.existingSecret | default (print .Release.Name "-passwords") }}
{{- end }}

{{- define "haagent.pod" -}}
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 999
  runAsGroup: 999
  fsGroup: 999
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
priorityClassName: {{ .Values.priorityClassName | quote }}
{{- end }}

{{- define "haagent.container" -}}
{{- $advice := "Set image.repository and image.tag to an image built from packaging/container/Containerfile." -}}
image: "{{ required $advice .Values.image.repository }}:{{ required $advice .Values.image.tag }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* Takes the root context and the name of the template with the labels. */}}
{{- define "haagent.affinity" -}}
{{- $root := first . -}}
{{- $selector := dict "matchLabels" (include (last .) $root | fromYaml) -}}
{{- $term := dict "labelSelector" $selector "topologyKey" $root.Values.antiAffinity.topologyKey | toJson -}}
affinity:
  podAntiAffinity:
    {{- if $root.Values.antiAffinity.required }}
    requiredDuringSchedulingIgnoredDuringExecution: [{{ $term }}]
    {{- else }}
    preferredDuringSchedulingIgnoredDuringExecution: [{weight: 100, podAffinityTerm: {{ $term }}}]
    {{- end }}
{{- end }}

{{- define "haagent.dcs" -}}
scope: {{ .Release.Name | quote }}
kubernetes:
  namespace: {{ .Release.Namespace | quote }}
  labels: {app.kubernetes.io/name: haagent}
  use_endpoints: {{ .Values.useEndpoints }}
  ports: [{name: postgresql, port: 5432}]
{{- end }}

{{- define "haagent.consoleLogin" -}}
username: pgbouncer_auth
password_file: /etc/passwords/pgbouncer
sslmode: {{ empty .Values.tlsSecret | ternary "disable" "require" }}
{{- end }}

{{/* Formats a mapping as the lines of an INI file. Helm would print a large number with an exponent. */}}
{{- define "haagent.ini" -}}
{{- range $name, $value := . }}
{{ $name }}={{ kindIs "string" $value | ternary $value (toJson $value) }}
{{- end }}
{{- end }}
