# The agents read bootstrap.dcs only once, so this Job applies later changes of dynamicConfig.
apiVersion: batch/v1
kind: Job
metadata: {{- include "haagent.metadata" (list . "-configure") | nindent 2 }}
  annotations:
    helm.sh/hook: post-upgrade,post-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 1
  template:
    spec:
      serviceAccountName: {{ .Release.Name | quote }}
      restartPolicy: Never
      {{- include "haagent.pod" . | nindent 6 }}
      containers:
        - name: haagentctl
          {{- include "haagent.container" . | nindent 10 }}
          args:
            - sh
            - -c
            - haagentctl list | grep -E '\((uninitialized|initializing)\)'
              || haagentctl edit-config --apply /etc/haagent/dynamic.yml --force --reason Helm
          env:
            - {name: PATRONI_RESTAPI_USERNAME, value: operator}
            - {name: PATRONI_RESTAPI_PASSWORD_FILE, value: /etc/passwords/restapi}
          resources: {{ toJson .Values.pgbouncer.resources }}
          volumeMounts:
            - {name: files, mountPath: /etc/haagent}
            - {name: passwords, mountPath: /etc/passwords}
      volumes:
        - {name: files, configMap: {name: {{ .Release.Name }}-files}}
        - name: passwords
          secret: {secretName: {{ include "haagent.secretName" . }}, defaultMode: 0440, items: [{key: restapi, path: restapi}]}
