{{- $name := include "jangada.name" . -}}
{{- $external := include "jangada.external" . | fromYaml -}}
{{- $ports := include "jangada.ports" . | fromYaml -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{- include "jangada.labels" . | nindent 4 }}
data:
  # Every pod is a seed node. Empty pods found a cluster only after all seed nodes have answered that they are empty,
  # so they never found one beside a pod with data.
  jangada.yaml: |
    {{- include "jangada.options" . | nindent 4 }}
    cluster.seed_nodes:
      {{- range until (int .Values.replicas) }}
      - {id: {{ add1 . }}, address: "{{ $name }}-{{ . }}.{{ include "jangada.podDomain" $ }}:{{ $ports.peer }}"}
      {{- end }}
  {{- if $external.type }}
  {{- $protocol := "PLAINTEXT" }}
  {{- if include "jangada.tlsSecret" . }}
  {{- $protocol = .Values.allowAnonymous | ternary "SSL" "SASL_SSL" }}
  {{- end }}
  {{- range until (int .Values.replicas) }}
  {{- $pod := printf "%s-%d" $name . }}
  {{- $port := eq $external.type "NodePort" | ternary (add $external.firstNodePort .) 9094 }}
  {{ $pod }}.listeners: EXTERNAL={{ $protocol }}://[::]:9094/{{ replace "{pod}" $pod $external.host }}:{{ $port }}
  {{- end }}
  {{- end }}
