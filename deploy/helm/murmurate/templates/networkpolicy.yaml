{{- if .Values.networkPolicy.enabled }}
{{- $callers := .Values.networkPolicy.clients | default list }}
{{- if or .Values.metrics.podMonitor.enabled .Values.metrics.scrapeAnnotations }}
  {{- $callers = concat $callers (.Values.networkPolicy.scrapers | default list) }}
{{- end }}
{{- $mesh := .Values.networkPolicy.mesh }}
{{- /* The mesh carries connections to any port of a pod through this one. */}}
{{- $tunnel := get (dict "linkerd" 4143 "istioAmbient" 15008) $mesh }}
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
        {{- with $tunnel }}
        - {port: {{ . }}, protocol: TCP}
        {{- end }}
    # For helm test.
    - from:
        - podSelector:
            matchLabels:
              {{- include "murmurate.testLabels" . | nindent 14 }}
      ports:
        - {port: 7380, protocol: TCP}
        {{- with $tunnel }}
        - {port: {{ . }}, protocol: TCP}
        {{- end }}
    {{- /* A rule with an empty list would admit everyone. */}}
    {{- with $callers }}
    - from:
        {{- toYaml . | nindent 8 }}
      ports:
        - {port: 7380, protocol: TCP}
        {{- with $tunnel }}
        - {port: {{ . }}, protocol: TCP}
        {{- end }}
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
    {{- if eq $mesh "istioAmbient" }}
    # Istio gives the kubelet's probes these source addresses.
    - from:
        - ipBlock: {cidr: 169.254.7.127/32}
        - ipBlock: {cidr: "fd16:9254:7127:1337:ffff:ffff:ffff:ffff/128"}
      ports:
        - {port: 7380, protocol: TCP}
    {{- end }}
{{- end }}
