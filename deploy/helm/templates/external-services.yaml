{{- $name := include "jangada.name" . -}}
{{- $external := include "jangada.external" . | fromYaml -}}
{{- $appProtocol := empty (include "jangada.tlsSecret" .) | ternary "" ", appProtocol: tls" -}}
{{- if $external.type }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-external
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{- include "jangada.labels" . | nindent 4 }}
  annotations: {{ toJson $external.bootstrapAnnotations }}
spec:
  type: {{ $external.type }}
  {{- if and $external.sourceRanges (eq $external.type "LoadBalancer") }}
  loadBalancerSourceRanges: {{ toJson $external.sourceRanges }}
  {{- end }}
  selector:
    {{- include "jangada.nodeLabels" . | nindent 4 }}
  ports:
    {{- $fixed := eq $external.type "NodePort" }}
    - {name: grpc, port: 7092, targetPort: grpc{{ include "jangada.appProtocol" (list . "grpc") }}{{ if $fixed }}, nodePort: {{ sub $external.firstNodePort 2 }}{{ end }}}
    - {name: kafka, port: 9094, targetPort: kafka-external{{ $appProtocol }}{{ if $fixed }}, nodePort: {{ sub $external.firstNodePort 1 }}{{ end }}}
{{- range until (int .Values.replicas) }}
{{- $pod := printf "%s-%d" $name . }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $pod }}-external
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{- include "jangada.labels" $ | nindent 4 }}
  annotations: {{ toJson $external.annotations | replace "{pod}" $pod }}
spec:
  type: {{ $external.type }}
  {{- if and $external.sourceRanges (eq $external.type "LoadBalancer") }}
  loadBalancerSourceRanges: {{ toJson $external.sourceRanges }}
  {{- end }}
  publishNotReadyAddresses: true  # a node may lead before it is ready
  selector:
    statefulset.kubernetes.io/pod-name: {{ $pod }}
  ports:
    - {name: kafka, port: 9094, targetPort: kafka-external{{ $appProtocol }}{{ if $fixed }}, nodePort: {{ add $external.firstNodePort . }}{{ end }}}
{{- end }}
{{- end }}
