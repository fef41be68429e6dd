{{- /* The first hook uses nothing that the release creates. During a repair no cluster serves, so the second is left out. */}}
{{- $hooks := list (list "drain" "before" 600 "pre-install,pre-upgrade,pre-rollback" "PreSync") }}
{{- if not .Values.repair }}
{{- $hooks = append $hooks (list "remove" "after" 300 "post-upgrade,post-rollback" "PostSync") }}
{{- end }}
{{- range $hook := $hooks }}
{{- $name := first $hook }}
{{- with $ }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "orrery.metadata" (list . (print "-" $name) $name) | nindent 2 }}
  annotations:
    helm.sh/hook: {{ index $hook 3 }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
    argocd.argoproj.io/hook: {{ index $hook 4 }}
    argocd.argoproj.io/hook-delete-policy: BeforeHookCreation,HookSucceeded
spec:
  backoffLimit: 1
  podFailurePolicy:
    rules:
      # The command has already waited for what may change by itself.
      - action: FailJob
        onExitCodes: {operator: In, values: [1, 3, 6]}
  template:
    metadata:
      {{- include "orrery.podMetadata" (list . $name) | nindent 6 }}
    spec:
      restartPolicy: Never
      {{- include "orrery.pod" . | nindent 6 }}
        {{- include "orrery.certificates" (list . (eq $name "drain") "user-root") | nindent 8 }}
      containers:
        - name: {{ $name }}
          {{- include "orrery.reconcile" (list . (index $hook 1) (index $hook 2)) | nindent 10 }}
{{- end }}
{{- end }}
