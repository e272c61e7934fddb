{{- if include "murmurate.persistent" . }}
{{- include "murmurate.checkRollout" . }}
{{- $replicas := include "murmurate.replicas" . }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "murmurate.metadata" . | nindent 2 }}
  annotations:
    checksum/pod-template: {{ include "murmurate.podChecksum" . | quote }}
    {{- if not $replicas }}
    murmurate/replicas: omitted
    {{- end }}
spec:
  {{- with $replicas }}
  replicas: {{ . }}
  {{- end }}
  serviceName: {{ include "murmurate.peersName" . }}
  # After an outage, a pod's readiness waits for the other volumes, and quotas need a
  # majority of them. So no pod may wait for another to start. _rollout.tpl guards updates.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
    # Without this, a pod that is deleted during a rollout returns with the old version.
    rollingUpdate: {partition: 0}
  minReadySeconds: 10
  selector:
    matchLabels:
      {{- include "murmurate.selectorLabels" . | nindent 6 }}
  template:
    {{- include "murmurate.pod" . | nindent 4 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ quote .Values.persistence.size }}
{{- end }}
