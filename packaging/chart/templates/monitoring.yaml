{{- if .Values.monitoring.serviceMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "seawall.name" . }}
  labels: {{- merge (include "seawall.labels" . | fromYaml) .Values.monitoring.labels | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "seawall.selector" . | nindent 6 }}
  endpoints:
    - port: http
      interval: 15s
      {{- with include "seawall.tlsSecret" . }}
      scheme: https
      tlsConfig:
        ca: {secret: {name: {{ quote . }}, key: ca.crt}}
        # All pods have the same certificate.
        serverName: {{ include "seawall.hosts" (list $ "server") | splitList "\n" | first }}
      {{- end }}
      relabelings:
        # The alerts and the dashboard expect this job. A pod keeps its name, and not its address.
        - {action: replace, targetLabel: job, replacement: seawall}
        - {action: replace, targetLabel: instance, sourceLabels: [pod, namespace], separator: "."}
      {{- if .Values.auth.enabled }}
      basicAuth:
        username: {name: {{ include "seawall.name" . }}-login, key: username}
        password: {{- include "seawall.password" . | nindent 10 }}
      {{- end }}
{{- end }}
{{- if .Values.monitoring.prometheusRule }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "seawall.name" . }}
  labels: {{- merge (include "seawall.labels" . | fromYaml) .Values.monitoring.labels | toYaml | nindent 4 }}
spec: {{- .Files.Get "alerts.yml" | required "Only the chart that ci/package makes has the alerts." | nindent 2 }}
{{- end }}
