apiVersion: apps/v1
kind: StatefulSet
metadata: {{- include "haagent.metadata" (list . "") | nindent 2 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ .Release.Name }}-pods
  # After a full stop, the member with the newest data may be any of them.
  podManagementPolicy: Parallel
  # A restarted member must be a synchronous standby again before a rolling update stops the leader.
  minReadySeconds: 5
  selector:
    matchLabels: {{- include "haagent.memberLabels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "haagent.memberLabels" . | nindent 8 }}
      {{- $checksum := list (tpl (.Files.Get "files/haagent.yml") .) .Values.localConfig | toJson | sha256sum }}
      annotations: {{ merge (dict "checksum/config" $checksum) .Values.podAnnotations | toJson }}
    spec:
      serviceAccountName: {{ .Release.Name | quote }}
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      {{- include "haagent.pod" . | nindent 6 }}
      {{- include "haagent.affinity" (list . "haagent.memberLabels") | nindent 6 }}
      containers:
        - name: postgresql
          {{- include "haagent.container" . | nindent 10 }}
          # A force-deleted Pod can still use the volume, and PostgreSQL cannot see a server in another container.
          command: [flock, --no-fork, /var/lib/postgresql/pod.lock, tini, --, haagent, /etc/haagent/haagent.yml]
          env:
            - {name: PATRONI_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: PATRONI_KUBERNETES_POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            - {name: PATRONI_RESTAPI_CONNECT_ADDRESS, value: "$(PATRONI_KUBERNETES_POD_IP):8008"}
            - {name: PATRONI_POSTGRESQL_CONNECT_ADDRESS, value: "$(PATRONI_KUBERNETES_POD_IP):5432"}
            - {name: PATRONI_RESTAPI_USERNAME, value: operator}
            - {name: PATRONI_RESTAPI_PASSWORD_FILE, value: /etc/passwords/restapi}
            - {name: PATRONI_SUPERUSER_PASSWORD_FILE, value: /etc/passwords/superuser}
            - {name: PATRONI_REPLICATION_PASSWORD_FILE, value: /etc/passwords/replication}
            {{- with .Values.siteLabel }}
            - {name: PATRONI_SITE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['{{ . }}']"}}}
            {{- end }}
            {{- range .Values.extraEnv }}
            - {{ toJson . }}
            {{- end }}
          ports:
            - {name: postgresql, containerPort: 5432}
            - {name: api, containerPort: 8008}
          # The agent opens its port only after it has reached the API server, and a restart would not help with that.
          startupProbe:
            tcpSocket: {port: api}
            periodSeconds: 1
            failureThreshold: 3600
          livenessProbe:
            httpGet: {port: api, path: /liveness}
            timeoutSeconds: 5
            failureThreshold: 6
            terminationGracePeriodSeconds: 30
          readinessProbe:
            httpGet: {port: api, path: /readiness}
            periodSeconds: 2
            timeoutSeconds: 2
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/postgresql}
            # With subPath, a reload cannot apply settings that need the volumes of the next Pod.
            - {name: files, mountPath: /etc/haagent/haagent.yml, subPath: haagent.yml}
            - {name: files, mountPath: /etc/haagent/bootstrap.sh, subPath: bootstrap.sh}
            - {name: files, mountPath: /etc/pgbackrest}
            - {name: passwords, mountPath: /etc/passwords}
            - {name: run, mountPath: /run/haagent, subPath: haagent}
            - {name: run, mountPath: /run/postgresql, subPath: postgresql}
            - {name: shm, mountPath: /dev/shm}
            - {name: tmp, mountPath: /tmp}
            {{- if .Values.tlsSecret }}
            - {name: tls, mountPath: /etc/tls}
            {{- end }}
            {{- range .Values.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        - {name: files, configMap: {name: {{ .Release.Name }}-files}}
        - {name: passwords, secret: {secretName: {{ include "haagent.secretName" . }}, defaultMode: 0440}}
        - {name: run, emptyDir: {medium: Memory}}
        - {name: shm, emptyDir: {medium: Memory}}
        - {name: tmp, emptyDir: {}}
        {{- with .Values.tlsSecret }}
        - {name: tls, secret: {secretName: {{ . }}, defaultMode: 0440}}
        {{- end }}
        {{- range .Values.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: {{ .Values.persistence.size }}}}
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ . }}
        {{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {{- include "haagent.metadata" (list . "") | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "haagent.memberLabels" . | nindent 6 }}
