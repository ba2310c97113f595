{{- $selector := include "seawall.serviceSelector" . }}
{{- $isShared := include "seawall.sharesSelector" . }}
{{- if .Values.disruptionBudget }}
{{- range ternary (list "server" "sentinel") (list "server") (eq .Values.mode "sentinel") }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "seawall.name" $ }}-{{ . }}
  labels: {{- include "seawall.labels" $ | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- $selector | nindent 6 }}
      app.kubernetes.io/component: {{ . }}
    {{- if $isShared }}{{ include "seawall.onlyOwnSets" $ | nindent 4 }}{{ end }}
{{- end }}
{{- end }}
{{- if and (eq .Values.mode "cluster") .Values.cluster.networkPolicy }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "seawall.name" . }}
  labels: {{- include "seawall.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- $selector | nindent 6 }}
    {{- if $isShared }}{{ include "seawall.onlyOwnSets" . | nindent 4 }}{{ end }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 6379}, {port: 9121}]
    - ports: [{port: 16379}]
      from:
        - podSelector:
            matchLabels: {{- $selector | nindent 14 }}
            {{- if $isShared }}{{ include "seawall.onlyOwnSets" . | nindent 12 }}{{ end }}
{{- end }}
