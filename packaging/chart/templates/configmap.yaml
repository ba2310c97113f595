apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "seawall.name" . }}
  labels: {{- include "seawall.labels" . | nindent 4 }}
data:
  mode: {{ .Values.mode }}
  {{- if not .Chart.IsRoot }}
  dependency: {{ quote .Chart.Name }}
  {{- end }}
  {{- with include "seawall.region" . }}
  region: {{ quote . }}
  {{- end }}
  checksum: {{ include "seawall.checksum" . }}
  shared-users: {{ include "seawall.sharedUsers" . | quote }}
  sets: {{ include "seawall.setChecksums" . | toJson }}
  servers: {{ include "seawall.hosts" (list . "server") | toJson }}
  server.conf: {{ printf "%s\n" (include "seawall.server.conf" .) | toJson }}
  {{- if eq .Values.mode "sentinel" }}
  sentinels: {{ include "seawall.hosts" (list . "sentinel") | toJson }}
  sentinel.conf: {{ printf "%s\n" (include "seawall.sentinel.conf" .) | toJson }}
  {{- end }}
  {{- (.Files.Glob "scripts/*").AsConfig | nindent 2 }}
