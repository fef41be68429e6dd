{{- if .Values.tls.issuer }}
{{- range $holder := list "store-any" "user-root" }}
{{- with $ }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "orrery.metadata" (list . (print "-" $holder) "certificate") | nindent 2 }}
spec:
  secretName: {{ .Release.Name }}-{{ $holder }}
  issuerRef: {group: cert-manager.io, kind: {{ .Values.tls.issuerKind }}, name: {{ quote .Values.tls.issuer }}}
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Always}
  commonName: {{ .Release.Name }} {{ $holder }}
  uris: ["orrery://{{ replace "-" "/" $holder }}"]
  {{- if eq $holder "user-root" }}
  usages: [digital signature, client auth]
  {{- else }}
  usages: [digital signature, client auth, server auth]
  dnsNames:
    - "*.{{ include "orrery.domain" . }}"
    - {{ quote .Release.Name }}
    - {{ .Release.Name }}.{{ .Release.Namespace }}
    - {{ .Release.Name }}.{{ .Release.Namespace }}.svc
    - {{ .Release.Name }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
    {{- with (.Values.external | default dict).domain }}
    - "*.{{ . }}"
    {{- end }}
    {{- range .Values.tls.hosts }}
    - {{ quote . }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}
{{- end }}
