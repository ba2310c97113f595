# Gives each pod its host name. Pods must find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "seawall.name" . }}-pods
  labels: {{- include "seawall.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "seawall.serviceSelector" . | nindent 4 }}
  ports:
    - {name: http, port: 9121, targetPort: http}
---
# Where clients ask for the primary, or for the slots. They then connect to the pod that the answer names.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "seawall.name" . }}
  labels: {{- include "seawall.labels" . | nindent 4 }}
  {{- include "seawall.serviceSettings" .Values.service }}
  selector: {{- include "seawall.serviceSelector" . | nindent 4 }}
    app.kubernetes.io/component: {{ ternary "sentinel" "server" (eq .Values.mode "sentinel") }}
    {{- if eq .Values.mode "strong-cluster" }}
    # The pods of another shard are ready before it has joined, and know no slots then.
    seawall/set: {{ include "seawall.name" . }}-shard-0
    {{- else if include "seawall.sharesSelector" . }}
    # Only this label tells the pods of an earlier chart from those of another deployment.
    seawall/set: {{ include "seawall.name" . }}{{ get (dict "sentinel" "-sentinel" "cluster" "-shard-0") .Values.mode }}
    {{- end }}
  ports:
    {{- if include "seawall.hasShards" . }}
    - {name: redis, port: 6379, targetPort: redis}
    {{- else }}
    - {name: sentinel, port: 26379, targetPort: sentinel}
    {{- end }}
