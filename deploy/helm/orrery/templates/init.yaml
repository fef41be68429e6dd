{{- /*
An upgrade founds no cluster, because that would hide the loss of all volumes. The exception is one that corrects an installation
whose hook has failed before anything was created.
This is no hook: with --wait, a hook would run only after the stores are ready, which they cannot be without it.
*/}}
{{- $hook := lookup "batch/v1" "Job" .Release.Namespace (print .Release.Name "-drain") }}
{{- $wasRefused := and $hook (not (lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name)) }}
{{- if and .Values.init (or .Release.IsInstall $wasRefused) }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "orrery.metadata" (list . "-init" "init") | nindent 2 }}
  annotations:
    # Argo CD renders an installation at every sync, and cannot change a Job.
    argocd.argoproj.io/hook: Sync
    argocd.argoproj.io/hook-delete-policy: BeforeHookCreation
spec:
  backoffLimit: 6
  podFailurePolicy:
    rules:
      # A wrong argument, a missing or damaged backup, and a refusal do not go away by themselves.
      - action: FailJob
        onExitCodes: {operator: In, values: [1, 2, 5, 6]}
  template:
    metadata:
      {{- include "orrery.podMetadata" (list . "init") | nindent 6 }}
    spec:
      restartPolicy: Never
      {{- include "orrery.toolPod" . | nindent 6 }}
      {{- if .Values.restore.to }}
        {{- include "orrery.backupVolume" . | nindent 8 }}
      containers:
        - name: restore
          {{- $flags := concat (list "--to" .Values.restore.to) (.Values.restore.flags | default list) }}
          {{- include "orrery.backupTool" (list . (list "restore") $flags) | nindent 10 }}
      {{- end }}
      {{ if .Values.restore.to }}initContainers{{ else }}containers{{ end }}:
        - name: init
          {{- include "orrery.reconcile" (list . "install" 600) | nindent 10 }}
{{- end }}
