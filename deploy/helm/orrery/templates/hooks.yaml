{{- range $phase, $hooks := dict "drain" "pre-upgrade,pre-rollback" "remove" "post-upgrade,post-rollback" }}
{{- with $ }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "orrery.metadata" (list . (print "-" $phase) $phase) | nindent 2 }}
  annotations:
    helm.sh/hook: {{ $hooks }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 1
  template:
    metadata:
      labels:
        {{- include "orrery.selector" (list . $phase) | nindent 8 }}
    spec:
      restartPolicy: Never
      # The shell is the first process and ignores SIGTERM. A job that a later upgrade replaces must not go on beside it.
      terminationGracePeriodSeconds: 1
      {{- include "orrery.toolPod" . | nindent 6 }}
      containers:
        - name: {{ $phase }}
          command:
            - sh
            - -c
            - |
              {{- .Files.Get "scripts/scale-in.sh" | nindent 14 }}
            - scale-in
            - {{ $phase }}
          {{- include "orrery.tool" . | nindent 10 }}
            - {name: RELEASE, value: {{ quote .Release.Name }}}
            - {name: DOMAIN, value: {{ include "orrery.domain" . }}}
            - {name: STORES, value: "{{ int .Values.stores }}"}
{{- end }}
{{- end }}
