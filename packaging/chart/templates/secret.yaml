{{- if .Values.auth.enabled }}
{{- $name := printf "%s-login" (include "seawall.name" .) }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "seawall.labels" . | nindent 4 }}
data:
  # A ServiceMonitor takes the user's name only from a Secret.
  username: {{ b64enc "default" }}
  {{- if or (not .Values.auth.existingSecret) (eq .Values.auth.existingSecret $name) }}
  password: {{ dig "data" "password" (randAlphaNum 40 | b64enc) (lookup "v1" "Secret" .Release.Namespace $name) }}
  {{- end }}
{{- end }}
