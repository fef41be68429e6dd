{{- if .Values.backup.follow }}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "orrery.metadata" (list . "-backup" "backup") | nindent 2 }}
spec:
  # A location must have only one writer.
  replicas: 1
  strategy: {type: Recreate}
  selector:
    matchLabels:
      {{- include "orrery.selector" (list . "backup") | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "orrery.selector" (list . "backup") | nindent 8 }}
    spec:
      {{- include "orrery.toolPod" . | nindent 6 }}
        {{- include "orrery.backupVolume" . | nindent 8 }}
      containers:
        - name: follow
          {{- include "orrery.backupTool" (list . (list "backup" "follow") .Values.backup.flags) | nindent 10 }}
{{- end }}
