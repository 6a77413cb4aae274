{{- $name := include "jangada.name" . -}}
{{- $ports := include "jangada.ports" . | fromYaml -}}
# Clients make their first connection here, to a pod that is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{- include "jangada.labels" . | nindent 4 }}
spec:
  selector:
    {{- include "jangada.nodeLabels" . | nindent 4 }}
  ports:
    - {name: grpc, port: 7092, targetPort: grpc{{ include "jangada.appProtocol" (list . "grpc") }}}
    - {name: http, port: 8092, targetPort: http{{ include "jangada.appProtocol" (list . "http") }}}
    - {name: kafka, port: 9092, targetPort: kafka{{ include "jangada.appProtocol" (list . "kafka") }}}
---
# This gives each pod its name, also before it is ready: the nodes must meet to become so.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{- include "jangada.nodeLabels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "jangada.nodeLabels" . | nindent 4 }}
  ports:
    {{- range list "peer" "grpc" "http" "kafka" }}
    - {name: {{ . }}, port: {{ get $ports . }}, targetPort: {{ . }}{{ include "jangada.appProtocol" (list $ .) }}}
    {{- end }}
