{{- define "orrery.monitoringMetadata" -}}
{{ include "orrery.metadata" (list (first .) (last .) "monitoring") }}
{{- with (first .).Values.monitoring.labels }}
{{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- if .Values.monitoring.prometheus }}
{{- /* The rules take a job for one cluster. */}}
{{- $job := printf "%s/%s" .Release.Namespace .Release.Name }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  {{- include "orrery.monitoringMetadata" (list . "") | nindent 2 }}
spec:
  selector:
    matchLabels:
      {{- include "orrery.selector" (list . "store") | nindent 6 }}
  podMetricsEndpoints:
    {{- range $shard := until (include "orrery.shards" . | int) }}
    {{- $suffix := ternary (printf "-%d" $shard) "" (gt $shard 0) }}
    - port: status{{ $suffix }}
      path: /metrics
      relabelings:
        - {action: replace, targetLabel: job, replacement: {{ quote $job }}}
        - {action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name]{{ with $suffix }}, replacement: "${1}-shard{{ . }}"{{ end }}}
      {{- if not $.Values.tls.insecure }}
      scheme: https
      tlsConfig:
        serverName: {{ include "orrery.pods" (list $ 1) }}
        ca:
          {{- if $.Values.tls.issuer }}
          secret: {name: {{ $.Release.Name }}-store-any, key: ca.crt}
          {{- else }}
          secret: {name: {{ quote $.Values.tls.secret }}, key: ca.pem}
          {{- end }}
      {{- end }}
    {{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "orrery.monitoringMetadata" (list . "") | nindent 2 }}
spec:
  {{- .Files.Get "monitoring/alerts.yml" | replace "job=\"orrery\"" (printf "job=%q" $job) | fromYaml | toYaml | nindent 2 }}
{{- end }}

{{- if .Values.monitoring.dashboard }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "orrery.monitoringMetadata" (list . "-dashboard") | nindent 2 }}
    grafana_dashboard: "1"
data:
  orrery.json: {{ .Files.Get "monitoring/dashboard.json" | quote }}
{{- end }}
