{{/* What the value `oidc` adds to the nodes. Without an issuer and without serviceAccounts it adds nothing. */}}

{{/*
Takes the list of the volume's sources so far (in a dict), a value {secret or configMap, key}, its usual key, and a
file's name. Adds the file to the volume, and gives its path; empty if the value names no object.
*/}}
{{- define "jangada.oidcFile" -}}
{{- $volume := index . 0 -}}
{{- $from := index . 1 | default dict -}}
{{- $path := index . 3 -}}
{{- if or $from.secret $from.configMap -}}
  {{- $items := list (dict "key" ($from.key | default (index . 2)) "path" $path) -}}
  {{- $source := dict (empty $from.secret | ternary "configMap" "secret") (dict "name" (or $from.secret $from.configMap) "items" $items) -}}
  {{- $_ := set $volume "sources" (append $volume.sources $source) -}}
  /etc/jangada-oidc/{{ $path }}
{{- end -}}
{{- end }}

{{/* As YAML: `options` of the server, and the `sources` of the volume at /etc/jangada-oidc. */}}
{{- define "jangada.oidc" -}}
{{- $oidc := .Values.oidc | default dict -}}
{{- $volume := dict "sources" list -}}
{{- $issuers := list -}}
{{- range $number, $one := empty $oidc.issuer | ternary list (prepend ($oidc.moreIssuers | default list) $oidc) -}}
  {{- $issuer := dict -}}
  {{- range $name := list "issuer" "audience" "principalClaim" "prefix" "keysUrl" -}}
    {{- with get $one $name -}}
      {{- $_ := set $issuer (snakecase $name) . -}}
    {{- end -}}
  {{- end -}}
  {{- if kindIs "string" $one.groupsClaim -}}
    {{- $_ := set $issuer "groups_claim" $one.groupsClaim -}}
  {{- end -}}
  {{- range $name, $key := dict "keys" "keys.json" "ca" "ca.crt" "bearerToken" "token" -}}
    {{- with include "jangada.oidcFile" (list $volume (get $one $name) $key (printf "issuer-%d/%s" $number $key)) -}}
      {{- $_ := set $issuer (printf "%s_file" (snakecase $name)) . -}}
    {{- end -}}
  {{- end -}}
  {{- $issuers = append $issuers $issuer -}}
{{- end -}}
{{- if ($oidc.serviceAccounts).enabled -}}
  {{- $accounts := $oidc.serviceAccounts -}}
  {{- /* The API server has the keys whatever the issuer is called, and the nodes' own token goes nowhere else. */ -}}
  {{- $issuers = append $issuers (dict
    "issuer" ($accounts.issuer | default (printf "https://kubernetes.default.svc.%s" .Values.clusterDomain))
    "audience" ($accounts.audience | default "jangada")
    "prefix" ($accounts.prefix | default "k8s:")
    "keys_url" "https://kubernetes.default.svc/openid/v1/jwks"
    "ca_file" (include "jangada.oidcFile" (list $volume (dict "configMap" "kube-root-ca.crt") "ca.crt" "kubernetes/ca.crt"))
    "bearer_token_file" "/etc/jangada-oidc/kubernetes/token") -}}
  {{- $_ := set $volume "sources" (append $volume.sources (dict "serviceAccountToken" (dict "path" "kubernetes/token"))) -}}
{{- end -}}
{{- $options := dict -}}
{{- if $issuers -}}
  {{- $shared := dict "more_issuers" (rest $issuers) "keys_refresh_ms" $oidc.keysRefreshMs "scopes" $oidc.scopes
    "cli_client_id" $oidc.cliClientId "console_client_id" ($oidc.console).clientId "console_url" ($oidc.console).url
    "console_client_secret_file" (include "jangada.oidcFile" (list $volume ($oidc.console).clientSecret "client-secret" "console/client-secret")) -}}
  {{- range $name, $value := first $issuers -}}
    {{- $_ := set $options (printf "oidc.%s" $name) $value -}}
  {{- end -}}
  {{- range $name, $value := $shared -}}
    {{- if $value -}}
      {{- $_ := set $options (printf "oidc.%s" $name) $value -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{ dict "options" $options "sources" $volume.sources | toYaml }}
{{- end }}

{{/* Mistakes in the value `oidc` that the schema could not explain. It renders nothing. */}}
{{- define "jangada.checkOidc" -}}
{{- $oidc := .Values.oidc | default dict -}}
{{- $console := $oidc.console | default dict -}}
{{- if not $oidc.issuer -}}
  {{- range $name, $value := merge (pick $oidc "audience" "keysUrl" "keys" "ca" "bearerToken" "moreIssuers" "cliClientId") (dict "console.clientId" $console.clientId) -}}
    {{- if $value -}}
      {{- fail (printf "oidc.%s needs oidc.issuer." $name) -}}
    {{- end -}}
  {{- end -}}
{{- else if not $oidc.audience -}}
  {{- fail "Set oidc.audience, or a token for any other service would open this one." -}}
{{- end -}}
{{- if and (or $console.clientSecret $console.url) (not $console.clientId) -}}
  {{- fail "Set oidc.console.clientId with the console's secret or URL." -}}
{{- end -}}
{{- with (include "jangada.oidc" . | fromYaml).options -}}
  {{- if ne (get (include "jangada.options" $ | fromYaml) "security.authentication" | toString) "true" -}}
    {{- fail "oidc needs a closed cluster: set tls.secret or tls.issuerRef, and leave allowAnonymous off." -}}
  {{- end -}}
  {{- $config := include "jangada.config" $ | fromYaml -}}
  {{- range $key, $_ := . -}}
    {{- if hasKey $config $key -}}
      {{- fail (printf "The value oidc sets %s: remove it from config." $key) -}}
    {{- end -}}
  {{- end -}}
  {{- $prefixes := list (get . "oidc.prefix" | default "oidc:") -}}
  {{- range get . "oidc.more_issuers" | default list -}}
    {{- if has .prefix $prefixes -}}
      {{- fail (printf "oidc: two issuers have the prefix %s; give each its own." .prefix) -}}
    {{- end -}}
    {{- $prefixes = append $prefixes .prefix -}}
  {{- end -}}
  {{- if gt (len $prefixes) 8 -}}
    {{- fail "oidc: a node trusts at most eight issuers, and serviceAccounts is one." -}}
  {{- end -}}
{{- end -}}
{{- end }}
