# helm test runs this pod. It fails unless every pod of the release is ready and lists all the others.
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "murmurate.fullname" . }}-test
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "murmurate.testLabels" . | nindent 4 }}
    # This label and the first annotation keep out a mesh's sidecar, with which the pod would never end.
    sidecar.istio.io/inject: "false"
  annotations:
    linkerd.io/inject: disabled
    helm.sh/hook: test
    # The pod stays until the next test, so that its log can be read.
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  enableServiceLinks: false
  {{- range $name, $value := pick .Values "imagePullSecrets" "nodeSelector" "priorityClassName" "serviceAccountName" "tolerations" }}
  {{- if $value }}
  {{- dict $name $value | toYaml | nindent 2 }}
  {{- end }}
  {{- end }}
  {{- with (.Values.affinity).nodeAffinity }}
  affinity:
    nodeAffinity:
      {{- toYaml . | nindent 6 }}
  {{- end }}
  securityContext:
    {{- toYaml .Values.podSecurityContext | nindent 4 }}
  containers:
    - name: test
      image: {{ include "murmurate.image" . | quote }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      command: [/murmurate]
      args:
        - members
        - verify
        - --server={{ include "murmurate.scheme" . }}://{{ include "murmurate.peersName" . }}.{{ .Release.Namespace }}.svc:7380
        - --token-file=/etc/murmurate/secret/admin-token
        # After an install or a rollout, DNS caches can list the wrong pods for 30 s.
        - --wait=60s
        {{- with .Values.replicaCount }}
        - --min-nodes={{ int . }}
        {{- end }}
        {{- if .Values.tls.existingSecret }}
        - --cert-file=/etc/murmurate/tls/tls.crt
        {{- end }}
      resources:
        requests: {cpu: 10m, memory: 64Mi}
        limits: {cpu: 500m, memory: 64Mi}
      securityContext:
        {{- toYaml .Values.securityContext | nindent 8 }}
      terminationMessagePolicy: FallbackToLogsOnError
      volumeMounts:
        - {name: secret, mountPath: /etc/murmurate/secret, readOnly: true}
        {{- if .Values.tls.existingSecret }}
        - {name: tls, mountPath: /etc/murmurate/tls, readOnly: true}
        {{- end }}
  volumes:
    - name: secret
      secret:
        secretName: {{ include "murmurate.secretName" . | quote }}
        defaultMode: 288 # 0440
        items: [{key: admin-token, path: admin-token}]
    {{- with .Values.tls.existingSecret }}
    - name: tls
      secret:
        secretName: {{ quote . }}
        items: [{key: tls.crt, path: tls.crt}]
    {{- end }}
