{{- $selector := include "orrery.selector" (list . "store") }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "orrery.metadata" (list . "" "store") | nindent 2 }}
spec:
  replicas: {{ int .Values.stores }}
  serviceName: {{ .Release.Name }}-stores
  # No store is ready until a majority runs. Updates still go one pod at a time.
  podManagementPolicy: Parallel
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels:
      {{- $selector | nindent 6 }}
  template:
    metadata:
      labels:
        {{- $selector | nindent 8 }}
    spec:
      {{- include "orrery.pod" . | nindent 6 }}
        {{- include "orrery.certificates" (list . "store-any" "user-root") | nindent 8 }}
      # After the wait, the store needs some seconds to hand over its leaderships.
      terminationGracePeriodSeconds: {{ add .Values.stopWaitSeconds 30 }}
      {{- if not .Values.shareNodes }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  {{- $selector | nindent 18 }}
      {{- end }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              {{- $selector | nindent 14 }}
      containers:
        - name: store
          {{- include "orrery.container" . | nindent 10 }}
          # The volume's top folder belongs to root, and offline commands need a directory of the store's own user.
          command: [sh, -c, 'mkdir -p -m 700 "$ORRERY_DATA_DIR" && exec orrery store "$@"', store]
          args:
            - --rejoin
            {{- if not .Values.tls.insecure }}
            - --set=auth.required=true
            {{- if .Values.monitoring.prometheus }}
            - --set=auth.public_metrics=true
            {{- end }}
            {{- end }}
            {{- range $section, $keys := .Values.settings }}
            {{- range $key, $value := $keys }}
            {{- if not (kindIs "invalid" $value) }}
            - {{ printf "--set=%s.%s=%s" $section $key (toJson $value) | quote }}
            {{- end }}
            {{- end }}
            {{- end }}
            {{- include "orrery.keyFlag" . | nindent 12 }}
          env:
            {{- include "orrery.environment" . | nindent 12 }}
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - {name: ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
            - {name: ORRERY_ADVERTISE, value: "$(POD).{{ include "orrery.domain" . }}"}
            - {name: ORRERY_DATA_DIR, value: /var/lib/orrery/store}
            # Stores with the same host never get two replicas of one region.
            - {name: ORRERY_LABELS, value: "host={{ if .Values.shareNodes }}$(POD){{ else }}$(NODE){{ end }},zone=$(ZONE)"}
          ports:
            {{- range $name, $port := include "orrery.ports" . | fromYaml }}
            - {name: {{ $name }}, containerPort: {{ $port }}}
            {{- end }}
          readinessProbe:
            httpGet: {path: /caught-up, port: status, scheme: {{ if .Values.tls.insecure }}HTTP{{ else }}HTTPS{{ end }}}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          lifecycle:
            preStop:
              exec:
                command:
                  - sh
                  - -c
                  - |
                    {{- .Files.Get "scripts/pre-stop.sh" | nindent 20 }}
                  - pre-stop
                  - "{{ int .Values.stopWaitSeconds }}"
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            {{- include "orrery.mounts" . | nindent 12 }}
            - {name: data, mountPath: /var/lib/orrery}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.volume.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.volume.size }}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "orrery.metadata" (list . "" "store") | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- $selector | nindent 6 }}
