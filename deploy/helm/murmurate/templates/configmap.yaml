{{- include "murmurate.validate" . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "murmurate.metadata" . | nindent 2 }}
data:
  murmurate.yaml: |
    {{- include "murmurate.config" . | nindent 4 }}
{{- if and .Values.grpc.enabled .Values.grpc.domains }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "murmurate.domainsName" . | quote }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "murmurate.labels" . | nindent 4 }}
data:
  {{- range $name, $text := .Values.grpc.domains }}
  {{ quote $name }}: {{ toJson $text }}
  {{- end }}
{{- end }}
