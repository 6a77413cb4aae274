{{/* What the value `objectStorage` adds to the nodes. Without a URL it adds nothing. */}}

{{/* As YAML: `options` of the server, its `env`, and the `sources` of the volume at /etc/jangada-bucket. */}}
{{- define "jangada.objectStorage" -}}
{{- $bucket := .Values.objectStorage -}}
{{- $options := dict -}}
{{- $env := list -}}
{{- $sources := list -}}
{{- if $bucket.url -}}
  {{- range $name := list "url" "endpoint" "region" -}}
    {{- with get $bucket $name -}}
      {{- $_ := set $options (printf "object_storage.%s" $name) . -}}
    {{- end -}}
  {{- end -}}
  {{- range $name, $file := dict "ca" "ca.crt" "credentials" "credentials" -}}
    {{- with get $bucket $name -}}
      {{- $object := dict "name" (or .secret .configMap) "items" (list (dict "key" (.key | default $file) "path" $file)) -}}
      {{- $sources = append $sources (dict (empty .secret | ternary "configMap" "secret") $object) -}}
      {{- $_ := set $options (printf "object_storage.%s_file" $name) (printf "/etc/jangada-bucket/%s" $file) -}}
    {{- end -}}
  {{- end -}}
  {{- with ($bucket.webIdentity).roleArn -}}
    {{- $audience := $bucket.webIdentity.audience | default "sts.amazonaws.com" -}}
    {{- $sources = append $sources (dict "serviceAccountToken" (dict "audience" $audience "path" "token")) -}}
    {{- $env = list (dict "name" "AWS_ROLE_ARN" "value" .) (dict "name" "AWS_WEB_IDENTITY_TOKEN_FILE" "value" "/etc/jangada-bucket/token") -}}
  {{- end -}}
{{- end -}}
{{ dict "options" $options "env" $env "sources" $sources | toYaml }}
{{- end }}

{{/* Mistakes in the value `objectStorage` that the schema could not explain. It renders nothing. */}}
{{- define "jangada.checkObjectStorage" -}}
{{- $bucket := .Values.objectStorage -}}
{{- $role := ($bucket.webIdentity).roleArn -}}
{{- if not $bucket.url -}}
  {{- range $name, $value := merge (pick $bucket "endpoint" "region" "ca" "credentials") (dict "webIdentity.roleArn" $role) -}}
    {{- if $value -}}
      {{- fail (printf "objectStorage.%s needs objectStorage.url." $name) -}}
    {{- end -}}
  {{- end -}}
{{- else if not (regexMatch "^(disabled|s3://[A-Za-z0-9._-]{3,255}(/[^@?]*)?)$" $bucket.url) -}}
  {{- fail "Write objectStorage.url as s3://BUCKET[/PREFIX]. A server's address goes into objectStorage.endpoint, and keys into the Secret of objectStorage.credentials." -}}
{{- else if not (regexMatch "^((?i)https?://[^/@?]+/*)?$" ($bucket.endpoint | default "")) -}}
  {{- fail "Write objectStorage.endpoint as https://HOST[:PORT], without a path or a password." -}}
{{- else if and $role $bucket.credentials -}}
  {{- fail "Set objectStorage.credentials or objectStorage.webIdentity.roleArn, not both." -}}
{{- end -}}
{{- $added := include "jangada.objectStorage" . | fromYaml -}}
{{- $config := include "jangada.config" . | fromYaml -}}
{{- range $key, $_ := $added.options -}}
  {{- if hasKey $config $key -}}
    {{- fail (printf "The value objectStorage sets %s: remove it from config." $key) -}}
  {{- end -}}
{{- end -}}
{{- range .Values.extraEnv -}}
  {{- if and $role (has .name (list "AWS_ROLE_ARN" "AWS_WEB_IDENTITY_TOKEN_FILE" "AWS_ACCESS_KEY_ID" "AWS_SECRET_ACCESS_KEY")) -}}
    {{- fail (printf "%s would take the place of objectStorage.webIdentity: remove it from extraEnv." .name) -}}
  {{- end -}}
{{- end -}}
{{- end }}
