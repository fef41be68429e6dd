{{- $selector := include "orrery.selector" (list . "store") }}
# What a store reads when it starts. A change here restarts no pod.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "orrery.metadata" (list . "-settings" "store") | nindent 2 }}
data:
  shared: {{ include "orrery.settings" (list . "cluster") | trim | quote }}
  {{- if .Values.repair }}
  repair: ""
  {{- end }}
---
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
      {{- include "orrery.podMetadata" (list . "store") | nindent 6 }}
    spec:
      {{- include "orrery.pod" . | nindent 6 }}
        {{- include "orrery.certificates" (list . false "store-any" "user-root") | nindent 8 }}
        - name: settings
          configMap: {name: {{ .Release.Name }}-settings}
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
          command:
            - sh
            - -ec
            - |
              # The volume's top folder belongs to root, and offline commands need a directory of the store's own user.
              mkdir -p -m 700 "$ORRERY_DATA_DIR"
              {{- if not .Values.shareNodes }}
              # A label has at most 64 characters.
              [ ${#NODE} -le 64 ] || export ORRERY_LABELS="host=$(echo "$NODE" | sha256sum | cut -c -32),zone=$ZONE"
              {{- end }}
              trap exit TERM
              [ ! -e /settings/repair ] || echo "The store does not start until the value repair is turned off."
              while [ -e /settings/repair ]; do sleep 1; done
              export ORRERY_SET="$(cat /settings/shared)"
              exec orrery store "$@"
            - store
          args:
            - --rejoin
            {{- if ne (include "orrery.shards" .) "1" }}
            - --shards={{ include "orrery.shards" . }}
            {{- end }}
            {{- if not .Values.tls.insecure }}
            - --set=auth.required=true
            {{- if .Values.monitoring.prometheus }}
            - --set=auth.public_metrics=true
            {{- end }}
            {{- end }}
            {{- with include "orrery.redisClusterPort" . }}
            - --set=redis.cluster_address={{ . }}
            {{- end }}
            {{- include "orrery.settingFlags" (list . "store") | indent 12 }}
            {{- include "orrery.keyFlag" . | nindent 12 }}
          env:
            {{- include "orrery.environment" . | nindent 12 }}
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - {name: ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
            - {name: ORRERY_ADVERTISE, value: "$(POD).{{ include "orrery.domain" . }}"}
            {{- with (.Values.external | default dict).domain }}
            - {name: ORRERY_ADVERTISE_CLIENTS, value: "$(POD).{{ . }}"}
            {{- end }}
            - {name: ORRERY_DATA_DIR, value: /var/lib/orrery/store}
            # Stores with the same host never get two replicas of one region.
            - {name: ORRERY_LABELS, value: "host={{ if .Values.shareNodes }}$(POD){{ else }}$(NODE){{ end }},zone=$(ZONE)"}
          ports:
            {{- range $name, $port := merge (include "orrery.ports" . | fromYaml) (include "orrery.shardPorts" (list . "status") | fromYaml) }}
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
                # Readiness is not enough: a rolling update deletes the next pod even if another one has just failed.
                # During the pause, the Service stops sending clients here.
                command:
                  - sh
                  - -c
                  - >-
                    sleep 3; [ -e /settings/repair ] ||
                    exec orrery ctl store can-stop --local --store "$ORRERY_ADVERTISE:7700" --wait --timeout {{ int .Values.stopWaitSeconds }}
          resources: {{ toJson .Values.resources }}
          volumeMounts:
            {{- include "orrery.mounts" . | nindent 12 }}
            - {name: settings, mountPath: /settings, readOnly: true}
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
