{{- define "haagent.prepareMetadata" -}}
{{ include "haagent.metadata" (initial .) }}
annotations:
  helm.sh/hook: pre-install,pre-upgrade,pre-rollback
  helm.sh/hook-weight: {{ last . | quote }}
  helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
  argocd.argoproj.io/hook: PreSync
  argocd.argoproj.io/sync-wave: {{ last . | quote }}
  argocd.argoproj.io/hook-delete-policy: BeforeHookCreation,HookSucceeded
{{- end }}

{{- $name := .Release.Name }}
{{- $resource := ternary "endpoints" "configmaps" .Values.useEndpoints }}
{{- $tls := .Values.tls }}
{{- $createsCertificate := and $tls.enabled (not $tls.existingSecret) (not $tls.certManager.enabled) }}
{{- $metadata := include "haagent.prepareMetadata" (list . "-prepare" -1) | nindent 2 }}
# These objects are hooks, because the Job runs before the others exist. Its permissions end when it has succeeded.
apiVersion: v1
kind: ServiceAccount
metadata: {{- $metadata }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- $metadata }}
rules:
  - {apiGroups: [""], resources: [pods, {{ $resource }}], verbs: [list, watch]}
  - {apiGroups: [apps], resources: [statefulsets], resourceNames: ["{{ $name }}"], verbs: [list]}
  {{- if .Values.useEndpoints }}
  - {apiGroups: [""], resources: [services], resourceNames: [{{ $name }}-config, {{ $name }}-sync, {{ $name }}-failover], verbs: [list]}
  - {apiGroups: [""], resources: [services], verbs: [create]}
  {{- end }}
  {{- if not .Values.existingSecret }}
  - {apiGroups: [""], resources: [persistentvolumeclaims], resourceNames: [data-{{ $name }}-0], verbs: [list]}
  - {apiGroups: [""], resources: [secrets], resourceNames: [{{ $name }}-passwords], verbs: [list]}
  {{- end }}
  {{- if $createsCertificate }}
  - {apiGroups: [""], resources: [secrets], resourceNames: [{{ $name }}-ca], verbs: [list]}
  - {apiGroups: [""], resources: [secrets], resourceNames: [{{ $name }}-tls], verbs: [list, patch]}
  {{- end }}
  {{- if or $createsCertificate (not .Values.existingSecret) }}
  - {apiGroups: [""], resources: [secrets], verbs: [create]}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- $metadata }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-prepare}
subjects: [{kind: ServiceAccount, name: {{ $name }}-prepare, namespace: {{ .Release.Namespace | quote }}}]
---
apiVersion: v1
kind: ConfigMap
metadata: {{- $metadata }}
data: {{- (.Files.Glob "files/{common,prepare}.sh").AsConfig | nindent 2 }}
---
apiVersion: batch/v1
kind: Job
{{- /* "kubectl apply" cannot change a Job, so other values need another name. */}}
{{- $suffix := list .Values .Chart.Version | toJson | sha256sum | trunc 8 | print "-prepare-" }}
metadata: {{- include "haagent.prepareMetadata" (list . $suffix 0) | nindent 2 }}
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  # The corrected values have another Job, so one that cannot pull its image must end by itself.
  activeDeadlineSeconds: 1800
  ttlSecondsAfterFinished: 600
  template:
    metadata:
      labels: {app.kubernetes.io/name: haagent-prepare, cluster-name: {{ $name | quote }}}
    spec:
      {{- $arguments := list (int .Values.replicas | toString) $resource (empty .Values.existingSecret | ternary "passwords" "") }}
      {{- $arguments = append $arguments (ternary (include "haagent.dnsNames" .) "" $createsCertificate) }}
      {{- include "haagent.job" (list . "prepare" $arguments) | nindent 6 }}
