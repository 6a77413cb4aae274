{{- /* files/prometheus-alerts.yml is a copy of deploy/prometheus-alerts.yml, because a chart reads only its own directory. */ -}}
{{- if .Values.prometheusRule.enabled }}
{{- $name := include "jangada.name" . }}
{{- $values := .Values.prometheusRule }}
{{- $scope := printf "namespace=%q, service=\"%s-nodes\"" .Release.Namespace $name }}
{{- $rules := list }}
{{- $unknown := $values.disabled | default list }}
{{- range (first (.Files.Get "files/prometheus-alerts.yml" | fromYaml).groups).rules }}
  {{- $expr := regexReplaceAll "\\b(up|jangada_\\w+)\\b" .expr (printf "${1}{%s}" $scope) | replace "}{" ", " }}
  {{- if eq .alert "JangadaClusterDown" }}
    {{- /* This rule goes with the release, so it can expect the cluster for as long as it exists. */}}
    {{- $expr = printf "(%s) or on () absent(up{job=\"jangada\", %s})" $expr $scope }}
  {{- end }}
  {{- if has .alert $unknown }}
    {{- $unknown = without $unknown .alert }}
  {{- else }}
    {{- $rules = append $rules (mergeOverwrite . (dict "expr" $expr "labels" ($values.alertLabels | default dict))) }}
  {{- end }}
{{- end }}
{{- with $unknown }}
{{- fail (printf "prometheusRule.disabled: there is no alert %s; prometheus-alerts.yml has their names." (first .)) }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  namespace: {{ quote .Release.Namespace }}
  labels:
    {{- include "jangada.labels" . | nindent 4 }}
    {{- with $values.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  groups:
    - name: {{ $name }}
      rules:
        {{- toYaml $rules | nindent 8 }}
{{- end }}
