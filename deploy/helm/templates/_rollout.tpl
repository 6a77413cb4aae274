{{/*
The names of the pods that are down, if the rollout must be held for them; else empty.

A StatefulSet with podManagementPolicy: Parallel restarts its pods from the highest down, and does not look at the lower
ones; no disruption budget applies. That policy cannot be changed, and the nodes need it to start. So while a pod is down
the StatefulSet gets the strategy OnDelete: no pod is stopped, and a pod that is deleted returns with the new template.

`lookup` finds nothing under `helm template`; rollout-policy.yaml is for that case.
*/}}
{{- define "jangada.heldBy" -}}
{{- $name := include "jangada.name" . -}}
{{- $live := dict -}}
{{- if eq (.Values.rollout.strategy | default "auto") "auto" -}}
  {{- $live = lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- end -}}
{{- if $live -}}
  {{- $changes := ne (dig "metadata" "annotations" "checksum/pod" "" $live) (include "jangada.nodePod" . | sha256sum) -}}
  {{- if or $changes (eq $live.spec.updateStrategy.type "OnDelete") -}}
    {{- $staying := min $live.spec.replicas .Values.replicas | int -}}
    {{- $down := list -}}
    {{- range until $staying -}}
      {{- $podName := printf "%s-%d" $name . -}}
      {{- $pod := lookup "v1" "Pod" $.Release.Namespace $podName -}}
      {{- $ready := false -}}
      {{- range dig "status" "conditions" list $pod -}}
        {{- $ready = or $ready (and (eq .type "Ready") (eq .status "True")) -}}
      {{- end -}}
      {{- if or (not $ready) (dig "metadata" "deletionTimestamp" "" $pod) -}}
        {{- $down = append $down $podName -}}
      {{- end -}}
    {{- end -}}
    {{- /* The highest pod is replaced first, and the rollout waits for it. */ -}}
    {{- if without $down (printf "%s-%d" $name (sub $staying 1)) -}}
      {{- join " " $down -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- end }}
