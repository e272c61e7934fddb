apiVersion: v1
kind: Service
metadata:
  {{- include "murmurate.metadata" . | nindent 2 }}
  {{- with .Values.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector:
    {{- include "murmurate.selectorLabels" . | nindent 4 }}
  ports:
    - name: {{ include "murmurate.scheme" . }}
      port: {{ int .Values.service.port }}
      targetPort: http
    {{- range $name, $listener := include "murmurate.listeners" . | fromYaml }}
    - name: {{ $name }}
      port: {{ $listener.port }}
      targetPort: {{ $name }}
      appProtocol: {{ $listener.appProtocol }}
    {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "murmurate.peersName" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "murmurate.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # Pods have to find each other before they are ready.
  publishNotReadyAddresses: true
  selector:
    {{- include "murmurate.selectorLabels" . | nindent 4 }}
  ports:
    - {name: tcp-gossip, port: 7381, protocol: TCP}
    - {name: udp-gossip, port: 7381, protocol: UDP}
    - {name: tcp-peer, port: 7382, protocol: TCP}
---
# The second seed. DNS caches can hide new pods of the headless Service for 30 s, whereas this
# address never changes, and leads to a pod as soon as it runs. Nodes join over TCP.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "murmurate.seedName" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "murmurate.labels" . | nindent 4 }}
spec:
  publishNotReadyAddresses: true
  selector:
    {{- include "murmurate.selectorLabels" . | nindent 4 }}
  ports:
    - {name: tcp-gossip, port: 7381, protocol: TCP}
