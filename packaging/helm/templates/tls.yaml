{{- if and .Values.tls.enabled (not .Values.tls.existingSecret) }}
{{- $name := .Release.Name }}
{{- $namespace := .Release.Namespace }}
{{- $names := append .Values.tls.extraNames "localhost" }}
{{- range $host := list $name (print $name "-replica") (print $name "-pooler") (print "*." $name "-pods") }}
{{- $service := printf "%s.%s.svc" $host $namespace }}
{{- $names = concat $names (list $host (print $host "." $namespace) $service (print $service "." $.Values.tls.clusterDomain)) }}
{{- end }}

{{- if .Values.tls.certManager.enabled }}
{{- if not .Values.tls.certManager.issuerRef }}
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: {{- include "haagent.metadata" (list . "-self-signed") | nindent 2 }}
spec: {selfSigned: {}}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {{- include "haagent.metadata" (list . "-ca") | nindent 2 }}
spec:
  isCA: true
  commonName: {{ $name }} CA
  duration: 87600h
  # With a new key, the renewed CA would reject the certificates in use.
  privateKey: {rotationPolicy: Never}
  secretName: {{ $name }}-ca
  issuerRef: {kind: Issuer, name: {{ $name }}-self-signed}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: {{- include "haagent.metadata" (list . "-ca") | nindent 2 }}
spec: {ca: {secretName: {{ $name }}-ca}}
---
{{- end }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {{- include "haagent.metadata" (list . "") | nindent 2 }}
spec:
  commonName: {{ $name | quote }}
  usages: [digital signature, key encipherment, server auth, client auth]
  dnsNames: {{ toJson $names }}
  secretName: {{ $name }}-tls
  issuerRef: {{ .Values.tls.certManager.issuerRef | default (dict "kind" "Issuer" "name" (print $name "-ca")) | toJson }}

{{- else }}
{{- $days := 3650 }}
{{- $storedCa := (lookup "v1" "Secret" $namespace (print $name "-ca")).data }}
{{- $ca := dict }}
{{- if $storedCa }}
{{- $ca = buildCustomCert (get $storedCa "tls.crt") (get $storedCa "tls.key") }}
{{- else }}
{{- $ca = genCA (print $name " CA") $days }}
{{- end }}
{{- $checksum := list $names $ca.Cert | toJson | sha256sum }}
{{- $stored := lookup "v1" "Secret" $namespace (print $name "-tls") }}
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata: {{- include "haagent.metadata" (list . "-ca") | nindent 2 }}
  annotations:
    # The clients trust this CA, so it outlives the release. No Pod mounts its key.
    helm.sh/resource-policy: keep
data:
  tls.crt: {{ b64enc $ca.Cert }}
  tls.key: {{ b64enc $ca.Key }}
---
apiVersion: v1
kind: Secret
type: kubernetes.io/tls
metadata: {{- include "haagent.metadata" (list . "-tls") | nindent 2 }}
  annotations: {checksum/names: {{ quote $checksum }}}
{{- if eq $checksum (dig "metadata" "annotations" "checksum/names" "" $stored) }}
data: {{ toJson $stored.data }}
{{- else }}
{{- $certificate := genSignedCert $name nil $names $days $ca }}
data:
  ca.crt: {{ b64enc $ca.Cert }}
  tls.crt: {{ b64enc $certificate.Cert }}
  tls.key: {{ b64enc $certificate.Key }}
{{- end }}
{{- end }}
{{- end }}
