{{/*
Names, labels and pod settings that several templates share.

`helm upgrade --reuse-values` brings the defaults of the installed chart, not of this one. So any template must expect
that a value which the last release's chart lacked is nil, and read it as (.Values.section).key.
*/}}

{{/* Short enough for the longest suffix, and for the labels that a StatefulSet derives from it. */}}
{{- define "jangada.defaultName" -}}
{{- $name := contains "jangada" .Release.Name | ternary .Release.Name (printf "%s-jangada" .Release.Name) -}}
{{- if gt (len $name) 40 -}}
{{- printf "%s-%s" (trunc 33 $name | trimSuffix "-") (sha256sum $name | trunc 6) -}}
{{- else -}}
{{- $name -}}
{{- end -}}
{{- end }}

{{- define "jangada.name" -}}
{{ .Values.fullnameOverride | default (include "jangada.defaultName" .) }}
{{- end }}

{{/* The domain in which each pod has its name. */}}
{{- define "jangada.podDomain" -}}
{{ include "jangada.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "jangada.serviceHost" -}}
{{ include "jangada.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{- define "jangada.image" -}}
{{- $image := .Values.image -}}
{{- if $image.digest -}}
{{ $image.repository }}{{ with $image.tag }}:{{ . }}{{ end }}@{{ $image.digest }}
{{- else -}}
{{ $image.repository }}:{{ $image.tag | default .Chart.AppVersion }}
{{- end -}}
{{- end }}

{{/* The values of `external` as YAML, with {pod} for __pod__. The latter exists because --set takes braces for a list. */}}
{{- define "jangada.external" -}}
{{ toJson .Values.external | replace "__pod__" "{pod}" | fromJson | toYaml }}
{{- end }}

{{/* Empty without TLS. */}}
{{- define "jangada.tlsSecret" -}}
{{- if .Values.tls.secret -}}
{{ .Values.tls.secret }}
{{- else if .Values.tls.issuerRef -}}
{{ include "jangada.name" . }}-tls
{{- end -}}
{{- end }}

{{/* With a name of its own a cluster selects its pods by that, because one release may hold several clusters. */}}
{{- define "jangada.labels" -}}
{{- $name := include "jangada.name" . -}}
app.kubernetes.io/name: jangada
app.kubernetes.io/instance: {{ eq $name (include "jangada.defaultName" .) | ternary .Release.Name $name | quote }}
{{- end }}

{{- define "jangada.nodeLabels" -}}
{{ include "jangada.labels" . }}
app.kubernetes.io/component: node
{{- end }}

{{- define "jangada.mirrorLabels" -}}
{{ include "jangada.labels" . }}
app.kubernetes.io/component: mirror
{{- end }}

{{/* What all pods share. */}}
{{- define "jangada.podSettings" -}}
automountServiceAccountToken: false
enableServiceLinks: false
dnsConfig:
  options:
    - {name: ndots, value: "2"}  # the nodes' names are complete, and need no search domain
securityContext:
  {{- $defaults := dict "runAsNonRoot" true "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") }}
  {{- mergeOverwrite $defaults (.Values.podSecurityContext | default dict) | toYaml | nindent 2 }}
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
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- end }}

{{- define "jangada.containerSecurity" -}}
securityContext:
  readOnlyRootFilesystem: true
  allowPrivilegeEscalation: false
  capabilities: {drop: [ALL]}
{{- end }}
