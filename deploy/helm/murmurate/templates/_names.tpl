{{/*
The name of the release's objects. A Service's name starts with a letter and has no
dots, and a StatefulSet's has at most 52 characters. A name that has to be changed
for that ends in a hash, so that two releases never share it.
*/}}
{{- define "murmurate.fullname" -}}
{{- $name := ternary .Release.Name (printf "%s-murmurate" .Release.Name) (contains "murmurate" .Release.Name) -}}
{{- if .Values.fullnameOverride -}}
  {{- .Values.fullnameOverride -}}
{{- else if regexMatch "^[a-z][-a-z0-9]{0,51}$" $name -}}
  {{- $name -}}
{{- else -}}
  {{- $valid := regexReplaceAll "^([0-9])" ($name | replace "." "-") "m${1}" -}}
  {{- printf "%s-%s" ($valid | trunc 43 | trimAll "-") (sha256sum $name | trunc 8) -}}
{{- end -}}
{{- end -}}

{{- define "murmurate.peersName" -}}
{{ include "murmurate.fullname" . }}-peers
{{- end -}}

{{- define "murmurate.seedName" -}}
{{ include "murmurate.fullname" . }}-seed
{{- end -}}

{{- define "murmurate.secretName" -}}
{{ .Values.secret.existingSecret | default (include "murmurate.fullname" .) }}
{{- end -}}

{{/* The ConfigMap with Envoy's rule files. It is empty if there is none. */}}
{{- define "murmurate.domainsName" -}}
{{- if .Values.grpc.enabled -}}
{{ if .Values.grpc.domains }}{{ include "murmurate.fullname" . }}-domains{{ else }}{{ .Values.grpc.domainsConfigMap }}{{ end }}
{{- end -}}
{{- end -}}

{{/* The Secret with the authority of gRPC clients. It is empty if there is none. */}}
{{- define "murmurate.grpcClientCAName" -}}
{{- if .Values.grpc.enabled -}}
{{ .Values.grpc.clientCASecret }}
{{- end -}}
{{- end -}}

{{/* The optional listeners that are on. */}}
{{- define "murmurate.listeners" -}}
{{- $tls := ternary "tls" "" (not (empty .Values.tls.existingSecret)) -}}
{{- if .Values.redis.enabled }}
redis: {containerPort: 6379, port: {{ .Values.redis.port | int }}, appProtocol: {{ $tls | default "tcp" }}}
{{- end }}
{{- if .Values.grpc.enabled }}
grpc: {containerPort: 8081, port: {{ .Values.grpc.port | int }}, appProtocol: {{ $tls | default "grpc" }}}
{{- end }}
{{- end -}}

{{- define "murmurate.scheme" -}}
{{ if .Values.tls.existingSecret }}https{{ else }}http{{ end }}
{{- end -}}

{{- define "murmurate.selectorLabels" -}}
app.kubernetes.io/name: murmurate
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{/* The pod of helm test has neither selector label, so that nothing takes it for a node. */}}
{{- define "murmurate.testLabels" -}}
app.kubernetes.io/name: murmurate-test
app.kubernetes.io/part-of: {{ .Release.Name | quote }}
{{- end -}}

{{- define "murmurate.labels" -}}
{{ include "murmurate.selectorLabels" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | replace "+" "_" | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" | trunc 63 | trimAll "-_." | quote }}
{{- end -}}

{{/* The metadata of an object that is named after the release. */}}
{{- define "murmurate.metadata" -}}
name: {{ include "murmurate.fullname" . | quote }}
namespace: {{ .Release.Namespace | quote }}
labels:
  {{- include "murmurate.labels" . | nindent 2 }}
{{- end -}}
