# Gives each pod its name. Stores must find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  {{- include "orrery.metadata" (list . "-stores" "store") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "orrery.selector" (list . "store") | nindent 4 }}
  ports:
    - {name: native, port: 7700}
---
# Leads clients to a ready store. TiKV clients learn each store's own address from the PD ports.
apiVersion: v1
kind: Service
metadata:
  {{- include "orrery.metadata" (list . "" "store") | nindent 2 }}
spec:
  selector:
    {{- include "orrery.selector" (list . "store") | nindent 4 }}
  ports:
    {{- range $name, $port := omit (include "orrery.ports" . | fromYaml) "native" "tikv" "redis-cluster" }}
    - {name: {{ $name }}, port: {{ $port }}}
    {{- end }}
{{- $external := .Values.external | default dict }}
{{- range $number := until (ternary (int .Values.stores) 0 (not (empty $external.domain))) }}
{{- $pod := printf "%s-%d" $.Release.Name $number }}
---
# Leads clients outside Kubernetes to one store. A store that is not ready may still lead regions.
apiVersion: v1
kind: Service
metadata:
  {{- include "orrery.metadata" (list $ (printf "-%d" $number) "store") | nindent 2 }}
  annotations: {{ $external.annotations | default dict | toJson | replace "$(HOST)" (print $pod "." $external.domain) }}
spec:
  type: {{ $external.type | default "LoadBalancer" }}
  publishNotReadyAddresses: true
  selector:
    {{- include "orrery.selector" (list $ "store") | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ $pod }}
  ports:
    {{- $ports := merge (include "orrery.ports" $ | fromYaml) (include "orrery.shardPorts" (list $ "tikv") | fromYaml) }}
    {{- range $name, $port := omit $ports "native" "status" }}
    - {name: {{ $name }}, port: {{ $port }}}
    {{- end }}
{{- end }}
