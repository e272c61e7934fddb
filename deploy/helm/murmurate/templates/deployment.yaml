{{- if not (include "murmurate.persistent" .) }}
{{- $replicas := include "murmurate.replicas" . }}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "murmurate.metadata" . | nindent 2 }}
  {{- if not $replicas }}
  annotations:
    murmurate/replicas: omitted
  {{- end }}
spec:
  {{- with $replicas }}
  replicas: {{ . }}
  {{- end }}
  # Each new pod joins before an old one leaves.
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  # A Deployment does not wait for terminating pods. This gives each the time
  # to hand off its counters before the next one is stopped.
  minReadySeconds: {{ add (int .Values.shutdownDelaySeconds) (int .Values.shutdownTimeoutSeconds) }}
  selector:
    matchLabels:
      {{- include "murmurate.selectorLabels" . | nindent 6 }}
  template:
    {{- include "murmurate.pod" . | nindent 4 }}
{{- end }}
