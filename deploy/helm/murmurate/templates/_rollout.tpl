{{/*
The StatefulSet controller replaces pods from the highest ordinal down. With Parallel pod
management it waits only for the pods above the next one, so it stops a second pod while a lower
one is down. OrderedReady would wait, but then one pod that cannot start would keep all higher
ones from starting, and Kubernetes does not let an upgrade change the policy.
*/}}

{{- define "murmurate.rolloutGuard" -}}
{{- if include "murmurate.persistent" . }}{{ .Values.rolloutGuard }}{{ else }}none{{ end -}}
{{- end -}}

{{/* The admission policy belongs to no namespace, so its name includes the release's. */}}
{{- define "murmurate.rolloutPolicyName" -}}
{{ include "murmurate.fullname" . }}.{{ .Release.Namespace }}
{{- end -}}

{{- define "murmurate.podChecksum" -}}
{{- include "murmurate.pod" . | sha256sum -}}
{{- end -}}

{{/*
Fails an upgrade that would stop a ready pod while another is not ready. Pods that are down at the
top are no obstacle: they are replaced first, and the controller waits for them.
*/}}
{{- define "murmurate.checkRollout" -}}
{{- $guard := include "murmurate.rolloutGuard" . -}}
{{- $name := include "murmurate.fullname" . -}}
{{- $live := dict -}}
{{- if and (eq $guard "admissionPolicy") (lookup "admissionregistration.k8s.io/v1" "ValidatingAdmissionPolicyBinding" "" (include "murmurate.rolloutPolicyName" .)) -}}
  {{- /* The policy is in force, and holds the rollout. */ -}}
{{- else if ne $guard "none" -}}
  {{- $live = lookup "apps/v1" "StatefulSet" .Release.Namespace $name -}}
{{- end -}}
{{- $replicas := dig "spec" "replicas" 0 $live | int -}}
{{- $replaces := ne (dig "metadata" "annotations" "checksum/pod-template" "" $live) (include "murmurate.podChecksum" .) -}}
{{- if and $replaces (lt (dig "status" "readyReplicas" 0 $live | int) $replicas) -}}
  {{- $down := "" -}}
  {{- $remaining := min $replicas (include "murmurate.replicas" . | default $replicas) -}}
  {{- range until (int $remaining) -}}
    {{- $podName := printf "%s-%d" $name . -}}
    {{- $pod := lookup "v1" "Pod" $.Release.Namespace $podName -}}
    {{- $ready := false -}}
    {{- range dig "status" "conditions" list $pod -}}
      {{- if and (eq .type "Ready") (eq .status "True") (not $pod.metadata.deletionTimestamp) -}}
        {{- $ready = true -}}
      {{- end -}}
    {{- end -}}
    {{- if not $ready -}}
      {{- $down = $podName -}}
    {{- else if $down -}}
      {{- fail (printf "the pod %s is not ready, and this upgrade would stop %s as well: upgrade again when it is ready. If only this upgrade can repair it, add --set rolloutGuard=none" $down $podName) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- end -}}
