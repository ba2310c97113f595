{{- /* The console gets no password: each user logs in with one that the servers check. */ -}}
{{- $console := .Values.console | default dict }}
{{- if $console.enabled }}
{{- $name := printf "%s-console" (include "seawall.name" .) }}
{{- $selector := include "seawall.clientServiceSelector" (list . "console" $name) }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "seawall.labels" . | nindent 4 }}
  {{- include "seawall.serviceSettings" $console.service }}
  selector: {{- $selector | nindent 4 }}
  ports:
    # The ServiceMonitor would scrape a port with the name http.
    - {name: console, port: 8001, targetPort: console, appProtocol: http}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- include "seawall.labels" . | nindent 4 }}
spec:
  # Logins are kept in memory, so a second pod would not know them.
  replicas: 1
  selector:
    matchLabels: {{- include "seawall.deploymentSelector" (list . "console") | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "seawall.clientLabels" (list . "console") | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      annotations: {{- toYaml .Values.podAnnotations | nindent 8 }}
    spec:
      {{- include "seawall.clientPodSettings" . | nindent 6 }}
      # The console has nothing to save.
      terminationGracePeriodSeconds: 5
      containers:
        - name: console
          {{- include "seawall.image" . | nindent 10 }}
          command:
            - seawall
            - console
            {{- if include "seawall.hasShards" . }}
            - {{ include "seawall.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}:6379
            {{- else }}
            # The Service for clients leads to sentinel ports, which do not know the servers' ACL users.
            - {{ include "seawall.domain" . }}:6379
            {{- end }}
            - --listen=0.0.0.0:8001
            - --login
            - {{ required "console.enabled needs console.publicUrl, the https:// address at which browsers reach it." $console.publicUrl | printf "--public-url=%s" | quote }}
            {{- if $console.allowWrites }}
            - --allow-writes
            {{- end }}
            {{- if include "seawall.tlsSecret" . }}
            - --tls
            - --cacert=/tls/ca.crt
            {{- if .Values.tls.authClients }}
            - --cert=/tls/tls.crt
            - --key=/tls/tls.key
            {{- end }}
            {{- end }}
          {{- include "seawall.containerSecurity" . | nindent 10 }}
          ports:
            - {name: console, containerPort: 8001}
          {{- /* An image that the values name may be too old for /livez. */ -}}
          {{- $probe := ternary "httpGet: {path: /livez, port: console}" "tcpSocket: {port: console}" (empty (or .Values.image.tag .Values.image.digest)) }}
          readinessProbe:
            {{ $probe }}
            periodSeconds: 5
            timeoutSeconds: 5
          # Two minutes, since a restart logs all users out.
          livenessProbe:
            {{ $probe }}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 12
          resources: {{- toYaml $console.resources | nindent 12 }}
      {{- with include "seawall.tlsSecret" . }}
          volumeMounts:
            - {name: tls, mountPath: /tls, readOnly: true}
      volumes:
        - name: tls
          secret:
            secretName: {{ quote . }}
            items:
              - {key: ca.crt, path: ca.crt}
              {{- if $.Values.tls.authClients }}
              - {key: tls.crt, path: tls.crt}
              - {key: tls.key, path: tls.key}
              {{- end }}
      {{- end }}
{{- with $console.allowFrom }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  labels: {{- include "seawall.labels" $ | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- $selector | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 8001}]
      from: {{- toYaml . | nindent 8 }}
{{- end }}
{{- end }}
