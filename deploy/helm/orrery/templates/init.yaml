{{- /*
An upgrade never founds a cluster, because that would hide the loss of all volumes.
This is no hook: with --wait, a hook would run only after the stores are ready, which they cannot be without it.
*/}}
{{- if and .Values.init .Release.IsInstall }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "orrery.metadata" (list . "-init" "init") | nindent 2 }}
spec:
  backoffLimit: 6
  podFailurePolicy:
    rules:
      # A wrong argument, a missing or damaged backup, and a refusal do not go away by themselves.
      - action: FailJob
        onExitCodes: {operator: In, values: [1, 2, 5, 6]}
  template:
    metadata:
      labels:
        {{- include "orrery.selector" (list . "init") | nindent 8 }}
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
          args: [ctl, init, --timeout, "600", --endpoints, {{ include "orrery.pods" (list . .Values.stores) | quote }}]
          {{- include "orrery.tool" . | nindent 10 }}
{{- end }}
