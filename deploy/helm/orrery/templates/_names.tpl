{{/* The domain under which each store's pod has its name. */}}
{{- define "orrery.domain" -}}
{{ .Release.Name }}-stores.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The names of the first pods, with commas between them. Takes (list $ COUNT). */}}
{{- define "orrery.pods" -}}
{{- $root := first . }}
{{- range $number := until (int (last .)) }}
{{- if $number }},{{ end }}{{ $root.Release.Name }}-{{ $number }}.{{ include "orrery.domain" $root }}
{{- end }}
{{- end }}

{{/* The labels that select the pods of one component. Takes (list $ COMPONENT). */}}
{{- define "orrery.selector" -}}
app.kubernetes.io/name: orrery
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{/* An object's metadata, ending with its labels. Takes (list $ SUFFIX_OF_THE_NAME COMPONENT). */}}
{{- define "orrery.metadata" -}}
{{- $root := first . -}}
name: {{ print $root.Release.Name (index . 1) | quote }}
namespace: {{ $root.Release.Namespace | quote }}
labels:
  {{- include "orrery.selector" (list $root (last .)) | nindent 2 }}
  app.kubernetes.io/managed-by: {{ $root.Release.Service }}
  helm.sh/chart: {{ print "orrery-" $root.Chart.Version | replace "+" "_" }}
{{- end }}

{{/*
The port for Redis Cluster clients, or nothing. An upgrade keeps what the release has, so that the clients of one that chart 0.4.0
installed keep their addresses.
*/}}
{{- define "orrery.redisClusterPort" -}}
{{- $stores := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- $wasRefused := and (not $stores) (lookup "batch/v1" "Job" .Release.Namespace (print .Release.Name "-drain")) }}
{{- $chosen := dig "redis" "cluster_address" "" (.Values.settings | default dict) }}
{{- if $chosen }}
{{- toString $chosen | splitList ":" | last }}
{{- else if or .Release.IsInstall $wasRefused }}7379
{{- else if $stores }}
{{- range (first $stores.spec.template.spec.containers).ports }}{{ if eq .name "redis-cluster" }}{{ .containerPort }}{{ end }}{{ end }}
{{- end }}
{{- end }}

{{/* The number of shards in a pod. Services and monitors need their ports, so the chart works out `auto` itself. */}}
{{- define "orrery.shards" -}}
{{- $resources := .Values.resources | default dict }}
{{- $cpu := ($resources.limits | default dict).cpu | default ($resources.requests | default dict).cpu | default 1 | toString }}
{{- $cores := ternary (divf (trimSuffix "m" $cpu) 1000) (float64 $cpu) (hasSuffix "m" $cpu) | floor | int }}
{{- $wanted := .Values.shards | default 1 | toString }}
{{- if eq $wanted "auto" }}{{ $cores | max 1 | min 64 }}{{ else }}{{ $wanted }}{{ end }}
{{- end }}

{{/* The ports of one kind that the further shards have. Takes (list $ KIND). */}}
{{- define "orrery.shardPorts" -}}
{{- $first := get (include "orrery.ports" (first .) | fromYaml) (last .) }}
{{- range $shard := untilStep 1 (include "orrery.shards" (first .) | int) 1 }}
{{ last $ }}-{{ $shard }}: {{ add $first $shard }}
{{- end }}
{{- end }}

{{- define "orrery.ports" -}}
native: 7700
status: 7780
redis: 6379
tikv: 20160
pd: 2379
pd-raw: 2389
pd-v2: 2399
{{- with include "orrery.redisClusterPort" . }}
redis-cluster: {{ . }}
{{- end }}
{{- end }}
