{{- /* Refuses what values.schema.json cannot, or not in a sentence that names the remedy. It renders nothing. */}}
{{- with .Values }}
{{- if not (regexMatch "^[a-z]([-a-z0-9]{0,38}[a-z0-9])?$" $.Release.Name) }}
{{- fail "The release's name becomes part of host names: use at most 40 lower-case letters, digits and dashes, and begin with a letter." }}
{{- end }}
{{- if not .image.repository }}
{{- fail "image.repository is not set: build deploy/container/Containerfile, push the image, and name its repository." }}
{{- end }}
{{- if regexMatch "^v?0\\.[0-4]\\.[0-9]" (.image.tag | default "") }}
{{- fail "image.tag names a release before 0.5.0, which lacks commands that this chart runs: clear it, or use that release's chart." }}
{{- end }}
{{- if and (.external | default dict).domain .tls.insecure (ne ((.external | default dict).type | default "") "ClusterIP") }}
{{- fail "external.domain with tls.insecure would open all data to the outside: use TLS, or set external.type=ClusterIP." }}
{{- end }}
{{- if ne 1 (len (compact (list .tls.secret .tls.issuer .tls.insecure))) }}
{{- fail "Set exactly one of tls.secret (files of `orrery cert`), tls.issuer (cert-manager) and tls.insecure=true (no protection)." }}
{{- end }}
{{- if and .tls.hosts (not .tls.issuer) }}
{{- fail "tls.hosts needs tls.issuer: give other certificates their names with `orrery cert store --host`." }}
{{- end }}
{{- if gt (int (dig "placement" "replicas" 0 (.settings | default dict))) (int .stores) }}
{{- fail "settings.placement.replicas is greater than stores: each replica of a region needs a store of its own." }}
{{- end }}
{{- if and (or .backup.follow .restore.to) (ne 1 (len (compact (list .backup.claim .backup.url)))) }}
{{- fail "backup.follow and restore.to need a location: set exactly one of backup.claim and backup.url." }}
{{- end }}
{{- if and .restore.to $.Release.IsInstall .backup.follow }}
{{- fail "backup.follow would back up the empty cluster before restore.to has filled it: turn it on after the restore." }}
{{- end }}
{{- if and .restore.to $.Release.IsInstall (not .init) }}
{{- fail "restore.to needs init=true, because the job that founds the cluster also restores it." }}
{{- end }}
{{- end }}
