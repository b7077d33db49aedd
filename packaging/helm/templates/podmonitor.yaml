{{- if .Values.podMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata: {{ include "haagent.metadata" (list . "") | fromYaml | merge (dict "labels" (deepCopy .Values.podMonitor.labels)) | toJson }}
spec:
  selector:
    matchLabels: {{- include "haagent.memberLabels" . | nindent 6 }}
  podMetricsEndpoints: [{port: api, path: /metrics}]
{{- end }}
