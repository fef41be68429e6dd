{{/*
With --reuse-values, Helm leaves out the defaults of values that the earlier chart lacked. So the templates give each value that
is newer than chart 0.4.0 its default again.
*/}}

{{/* The metadata of a pod. Takes (list $ COMPONENT). */}}
{{- define "orrery.podMetadata" -}}
labels:
  {{- include "orrery.selector" . | nindent 2 }}
{{- with (first .).Values.podAnnotations }}
annotations: {{ toJson . }}
{{- end }}
{{- end }}

{{/* What the specs of all pods share. It ends with the list of volumes, so that a caller can add more. */}}
{{- define "orrery.pod" -}}
automountServiceAccountToken: false
{{- /* The variables of a Service named orrery would look like settings. */}}
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: {{ .Values.runAsUser | default 100 | int }}
  runAsGroup: {{ .Values.runAsGroup | default 101 | int }}
  fsGroup: {{ .Values.runAsGroup | default 101 | int }}
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- with .Values.serviceAccountName }}
serviceAccountName: {{ quote . }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
volumes:
  - name: tmp
    emptyDir: {}
  {{- with .Values.encryption.secret }}
  - name: master-key
    secret:
      secretName: {{ quote . }}
      defaultMode: 0440
      items: [{key: master.key, path: master.key}]
  {{- end }}
{{- end }}

{{/* The volume of the certificates. Takes (list $ IS_OPTIONAL HOLDER...), so that only stores get the stores' key. */}}
{{- define "orrery.certificates" -}}
{{- $root := first . }}
{{- $isOptional := index . 1 }}
{{- if not $root.Values.tls.insecure -}}
- name: certificates
  projected:
    defaultMode: 0440
    sources:
      {{- range $index, $holder := slice . 2 }}
      {{- $issued := $root.Values.tls.issuer }}
      - secret:
          name: {{ $root.Values.tls.secret | default (print $root.Release.Name "-" $holder) | quote }}
          {{- if $isOptional }}
          optional: true
          {{- end }}
          items:
            - {key: {{ if $issued }}tls.crt{{ else }}{{ $holder }}.pem{{ end }}, path: {{ $holder }}.pem}
            - {key: {{ if $issued }}tls.key{{ else }}{{ $holder }}.key{{ end }}, path: {{ $holder }}.key}
            {{- if eq $index 0 }}
            - {key: {{ if $issued }}ca.crt{{ else }}ca.pem{{ end }}, path: ca.pem}
            {{- end }}
      {{- end }}
{{- end }}
{{- end }}

{{/* What all containers share. */}}
{{- define "orrery.container" -}}
image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{/* With these variables, every command finds the cluster and acts as root. Scaling changes none of them. */}}
{{- define "orrery.environment" -}}
- {name: ORRERY_JOIN, value: {{ include "orrery.pods" (list . 3) | quote }}}
{{- if not .Values.tls.insecure }}
- {name: ORRERY_CERTIFICATES, value: /certificates}
{{- end }}
{{- end }}

{{- define "orrery.mounts" -}}
- {name: tmp, mountPath: /tmp}
{{- if not .Values.tls.insecure }}
- {name: certificates, mountPath: /certificates, readOnly: true}
{{- end }}
{{- if .Values.encryption.secret }}
- {name: master-key, mountPath: /master-key, readOnly: true}
{{- end }}
{{- end }}

{{- define "orrery.keyFlag" -}}
{{- if .Values.encryption.secret }}- --key-file=/master-key/master.key{{ end }}
{{- end }}

{{/* The spec of a pod that runs commands against the cluster, without its containers. It ends with the list of volumes. */}}
{{- define "orrery.toolPod" -}}
{{ include "orrery.pod" . }}
{{- include "orrery.certificates" (list . false "user-root") | nindent 2 }}
{{- end }}

{{/* A container of such a pod. It ends with the list of variables. */}}
{{- define "orrery.tool" -}}
{{ include "orrery.container" . }}
resources: {{ toJson .Values.toolResources }}
volumeMounts:
  {{- include "orrery.mounts" . | nindent 2 }}
env:
  {{- include "orrery.environment" . | nindent 2 }}
{{- end }}

{{/* The settings of one scope as KEY=VALUE, one on each line. Takes (list $ SCOPE), which is cluster, store or all. */}}
{{- define "orrery.settings" -}}
{{- $scope := last . }}
{{- range $section, $keys := (first .).Values.settings }}
{{- range $key, $value := $keys }}
{{- $isShared := and (has $section (list "placement" "redis")) (not (has $key (list "password_file" "cluster_address"))) }}
{{- if and (not (kindIs "invalid" $value)) (has $scope (list "all" (ternary "cluster" "store" $isShared))) }}
{{ printf "%s.%s=%s" $section $key (toJson $value) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* The same as arguments. */}}
{{- define "orrery.settingFlags" -}}
{{- range include "orrery.settings" . | splitList "\n" | compact }}
- {{ print "--set=" . | quote }}
{{- end }}
{{- end }}

{{/* A container that runs one step of `ctl reconcile`. Takes (list $ STEP SECONDS_WITHOUT_PROGRESS). */}}
{{- define "orrery.reconcile" -}}
{{- $root := first . -}}
args:
  - ctl
  - reconcile
  - {{ index . 1 }}
  - --names={{ $root.Release.Name }}-{}.{{ include "orrery.domain" $root }}
  - --stores={{ int $root.Values.stores }}
  - --shards={{ include "orrery.shards" $root }}
  - --timeout={{ last . }}
  {{- include "orrery.settingFlags" (list $root "all") | indent 2 }}
{{ include "orrery.tool" $root }}
{{- end }}

{{- define "orrery.backupVolume" -}}
{{- with .Values.backup.claim -}}
- name: backup
  persistentVolumeClaim: {claimName: {{ quote . }}}
{{- end }}
{{- end }}

{{/* A container that runs a command on the backup location. Takes (list $ WORDS_OF_THE_COMMAND FLAGS). */}}
{{- define "orrery.backupTool" -}}
{{- $root := first . }}
{{- $backup := $root.Values.backup -}}
{{ include "orrery.container" $root }}
args:
  {{- concat (index . 1) (list ($backup.url | default "/backup/orrery")) (last . | default list) | toYaml | nindent 2 }}
  {{- include "orrery.keyFlag" $root | nindent 2 }}
resources: {{ toJson $root.Values.toolResources }}
volumeMounts:
  {{- include "orrery.mounts" $root | nindent 2 }}
  {{- if $backup.claim }}
  - {name: backup, mountPath: /backup}
  {{- end }}
env:
  {{- include "orrery.environment" $root | nindent 2 }}
{{- with $backup.secret }}
envFrom:
  - secretRef: {name: {{ quote . }}}
{{- end }}
{{- end }}
