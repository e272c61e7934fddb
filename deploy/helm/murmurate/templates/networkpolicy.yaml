{{- if .Values.networkPolicy.enabled }}
{{- $callers := .Values.networkPolicy.clients | default list }}
{{- if or .Values.metrics.podMonitor.enabled .Values.metrics.scrapeAnnotations }}
  {{- $callers = concat $callers (.Values.networkPolicy.scrapers | default list) }}
{{- end }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "murmurate.metadata" . | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "murmurate.selectorLabels" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              {{- include "murmurate.selectorLabels" . | nindent 14 }}
      ports:
        - {port: 7381, protocol: TCP}
        - {port: 7381, protocol: UDP}
        - {port: 7382, protocol: TCP}
    {{- /* A rule with an empty list would admit everyone. */}}
    {{- with $callers }}
    - from:
        {{- toYaml . | nindent 8 }}
      ports:
        - {port: 7380, protocol: TCP}
    {{- end }}
    {{- $listeners := include "murmurate.listeners" . | fromYaml }}
    {{- if and $listeners .Values.networkPolicy.clients }}
    - from:
        {{- toYaml .Values.networkPolicy.clients | nindent 8 }}
      ports:
        {{- range $listeners }}
        - {port: {{ .containerPort }}, protocol: TCP}
        {{- end }}
    {{- end }}
{{- end }}
