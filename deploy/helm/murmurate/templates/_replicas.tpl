{{/*
The value of spec.replicas. It is empty if the field is left out.

replicaCount: null leaves the field to an autoscaler. But if an upgrade removes a field that Helm has
set, Kubernetes resets it to 1, and all other pods stop at once. So a release that switches to null
repeats its current number for as long as removing the field would reset it.
*/}}
{{- define "murmurate.replicas" -}}
{{- if not (kindIs "invalid" .Values.replicaCount) -}}
  {{- int .Values.replicaCount -}}
{{- else -}}
  {{- $kind := include "murmurate.workloadKind" . -}}
  {{- $live := lookup "apps/v1" $kind .Release.Namespace (include "murmurate.fullname" .) -}}
  {{- if not $live -}}
    {{- /* The pods can outlive their StatefulSet, and a change of persistence replaces the workload. */ -}}
    {{- include "murmurate.countPods" . -}}
  {{- else if not (include "murmurate.canOmitReplicas" $live) -}}
    {{- int $live.spec.replicas -}}
  {{- end -}}
{{- end -}}
{{- end -}}

{{/* Takes the running workload. The result is empty if leaving out spec.replicas would reset it. */}}
{{- define "murmurate.canOmitReplicas" -}}
{{- $alreadyOmitted := eq (dig "metadata" "annotations" "murmurate/replicas" "" .) "omitted" -}}

{{- /* Server-side apply, the default of Helm 4, keeps a field that another manager has set. */ -}}
{{- $serverSide := false -}}
{{- $setByOther := false -}}
{{- range dig "metadata" "managedFields" list . -}}
  {{- if and (eq .operation "Apply") (dig "fieldsV1" "f:metadata" "f:labels" "f:helm.sh/chart" nil . | kindIs "map") -}}
    {{- $serverSide = true -}}
  {{- else if dig "fieldsV1" "f:spec" "f:replicas" nil . | kindIs "map" -}}
    {{- $setByOther = true -}}
  {{- end -}}
{{- end -}}

{{- if or $alreadyOmitted (and $serverSide $setByOther) -}}
true
{{- end -}}
{{- end -}}

{{/* The number of the release's running pods. It is empty if there are none. */}}
{{- define "murmurate.countPods" -}}
{{- $selector := include "murmurate.selectorLabels" . | fromYaml -}}
{{- $count := 0 -}}
{{- range (lookup "v1" "Pod" .Release.Namespace "").items -}}
  {{- $labels := pick (.metadata.labels | default dict) "app.kubernetes.io/name" "app.kubernetes.io/instance" -}}
  {{- $ended := or .metadata.deletionTimestamp (has .status.phase (list "Succeeded" "Failed")) -}}
  {{- if and (deepEqual $labels $selector) (not $ended) -}}
    {{- $count = add1 $count -}}
  {{- end -}}
{{- end -}}
{{- if $count -}}
  {{- $count -}}
{{- end -}}
{{- end -}}
