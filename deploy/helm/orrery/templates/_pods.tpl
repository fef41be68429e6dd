{{/* What the specs of all pods share. It ends with the list of volumes, so that a caller can add more. */}}
{{- define "orrery.pod" -}}
automountServiceAccountToken: false
{{- /* The variables of a Service named orrery would look like settings. */}}
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  runAsUser: 100
  runAsGroup: 101
  fsGroup: 101
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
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

{{/* The volume of the certificates. Takes (list $ HOLDER...), so that only stores get the stores' key. */}}
{{- define "orrery.certificates" -}}
{{- $root := first . }}
{{- if not $root.Values.tls.insecure -}}
- name: certificates
  projected:
    defaultMode: 0440
    sources:
      {{- range $index, $holder := rest . }}
      {{- $issued := $root.Values.tls.issuer }}
      - secret:
          name: {{ $root.Values.tls.secret | default (print $root.Release.Name "-" $holder) | quote }}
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
- {name: ORRERY_CONFIG, value: ""}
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
{{- include "orrery.certificates" (list . "user-root") | nindent 2 }}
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
