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
      {{- include "orrery.podMetadata" (list . "backup") | nindent 6 }}
    spec:
      {{- include "orrery.toolPod" . | nindent 6 }}
        {{- include "orrery.backupVolume" . | nindent 8 }}
      containers:
        - name: follow
          {{- $flags := .Values.backup.flags | default list }}
          {{- with .Values.backup.fullEverySeconds }}{{ $flags = append $flags (printf "--full-every=%d" (int .)) }}{{ end }}
          {{- with .Values.backup.keepDays }}{{ $flags = append $flags (printf "--keep-days=%d" (int .)) }}{{ end }}
          {{- include "orrery.backupTool" (list . (list "backup" "follow") $flags) | nindent 10 }}
{{- end }}
