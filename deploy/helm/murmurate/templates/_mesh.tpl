{{/*
podAnnotations, with the gossip and peer ports added to the ports that bypass a mesh's sidecar.

Under mutual TLS, a pod that bypasses its sidecar cannot talk with one that does not, so a rollout
that changed this would split the cluster. With meshBypass: auto, a release therefore keeps what it
runs with, and gets the ports only if it is known to be new.
*/}}
{{- define "murmurate.podAnnotations" -}}
{{- $mode := .Values.meshBypass -}}
{{- $addAll := eq $mode "always" -}}
{{- $running := dict -}}
{{- if eq $mode "auto" -}}
  {{- $running = include "murmurate.runningPodMetadata" . | fromYaml -}}
  {{- if and .Release.IsInstall (not $running) -}}
    {{- $addAll = not (empty (include "murmurate.seesCluster" .)) -}}
  {{- end -}}
{{- end -}}

{{- $annotations := deepCopy (.Values.podAnnotations | default dict) -}}
{{- range $name := list
  "traffic.sidecar.istio.io/excludeInboundPorts" "traffic.sidecar.istio.io/excludeOutboundPorts"
  "config.linkerd.io/skip-inbound-ports" "config.linkerd.io/skip-outbound-ports"
-}}
  {{- $ports := get $annotations $name | nospace | splitList "," | compact -}}
  {{- $runningPorts := dig "annotations" $name "" $running | nospace | splitList "," -}}
  {{- range $port := list "7381" "7382" -}}
    {{- $wanted := or $addAll (has $port $runningPorts) -}}
    {{- if and $wanted (not (has $port $ports)) -}}
      {{- $ports = append $ports $port -}}
      {{- $_ := set $annotations $name (join "," $ports) -}}
    {{- end -}}
  {{- end -}}
{{- end -}}
{{- toYaml $annotations -}}
{{- end -}}

{{/* The metadata that the release's pods have before this upgrade. It is empty if none is found. */}}
{{- define "murmurate.runningPodMetadata" -}}
{{- $name := include "murmurate.fullname" . -}}
{{- $persistent := not (empty (include "murmurate.persistent" .)) -}}
{{- $workload := lookup "apps/v1" (ternary "StatefulSet" "Deployment" $persistent) .Release.Namespace $name -}}
{{- if and .Release.IsUpgrade (not $workload) -}}
  {{- /* This upgrade may change persistence.enabled. */ -}}
  {{- $workload = lookup "apps/v1" (ternary "Deployment" "StatefulSet" $persistent) .Release.Namespace $name -}}
{{- end -}}
{{- $pod := dig "spec" "template" dict $workload -}}
{{- if and .Release.IsUpgrade (not $pod) -}}
  {{- /* To resize its volumes, a StatefulSet is deleted while its pods keep running. */ -}}
  {{- $pod = lookup "v1" "Pod" .Release.Namespace (printf "%s-0" $name) -}}
{{- end -}}
{{- dig "metadata" dict $pod | toYaml -}}
{{- end -}}
