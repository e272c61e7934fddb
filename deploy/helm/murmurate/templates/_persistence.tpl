{{/*
"true" if the pods have volumes, and otherwise empty.

A change replaces all pods at once, which loses their counters. So without persistence.enabled, a
release gets volumes only if it is known to be new, or to have them already.
*/}}
{{- define "murmurate.persistent" -}}
{{- $enabled := .Values.persistence.enabled -}}
{{- if kindIs "invalid" $enabled -}}
  {{- include "murmurate.checkDefaultPersistence" . -}}
  {{- $enabled = true -}}
{{- end -}}
{{- if $enabled -}}
true
{{- end -}}
{{- end -}}

{{/* Fails unless the release is new, or has volumes. */}}
{{- define "murmurate.checkDefaultPersistence" -}}
{{- $name := include "murmurate.fullname" . -}}
{{- $namespace := .Release.Namespace -}}
{{- if lookup "apps/v1" "Deployment" $namespace $name -}}
  {{- fail "set persistence.enabled, because this release runs without volumes: persistence.enabled=false changes nothing. With true, the pods get volumes, but all are replaced at once and lose their counters" -}}
{{- else if lookup "apps/v1" "StatefulSet" $namespace $name -}}
  {{- /* It has volumes. */ -}}
{{- else if and .Release.IsInstall (include "murmurate.seesCluster" .) -}}
  {{- /* It is new. */ -}}
{{- else if lookup "v1" "Pod" $namespace (printf "%s-0" $name) -}}
  {{- /* To resize its volumes, a StatefulSet is deleted while its pods keep running. */ -}}
{{- else -}}
  {{- fail "set persistence.enabled, because the chart cannot see whether this release has volumes, as with Argo CD or helm template. If the release runs as a Deployment, which was the default up to 0.7, persistence.enabled=false changes nothing. For a StatefulSet or a new release, set persistence.enabled=true" -}}
{{- end -}}
{{- end -}}

{{/*
Empty for Argo CD and helm template, to which every release looks new. Their look-ups return
nothing, whereas an API server returns a list object even if it has no items.
*/}}
{{- define "murmurate.seesCluster" -}}
{{- if lookup "v1" "Service" .Release.Namespace "" -}}
true
{{- end -}}
{{- end -}}

{{- define "murmurate.workloadKind" -}}
{{- if include "murmurate.persistent" . }}StatefulSet{{ else }}Deployment{{ end -}}
{{- end -}}
