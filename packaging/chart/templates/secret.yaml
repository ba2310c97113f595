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
  {{- if include "seawall.isRendered" . }}
  {{- fail (printf "Without access to the cluster, each rendering would generate another password. Set auth.existingSecret to a Secret of yours that is not called %s. If this release runs already, copy its password there. To try an install, use --dry-run=server." $name) }}
  {{- end }}
  password: {{ dig "data" "password" (randAlphaNum 40 | b64enc) (lookup "v1" "Secret" .Release.Namespace $name) }}
  {{- end }}
{{- end }}
