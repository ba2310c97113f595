{{- /*
One address for the primary, through HAProxy. A Service alone cannot be that: it goes by readiness, and replicas must be ready for updates and drains.
Labels that follow the role would need access to the API server, and would stay on a primary that is cut off from it.
*/ -}}
{{- define "seawall.haproxy.cfg" -}}
global
  maxconn {{ .Values.proxy.maxConnections | default 9000 | int }}
  nbthread 2
  hard-stop-after 5s

# While the name server fails, the last addresses stay.
resolvers pods
  parse-resolv-conf
  hold timeout 24d
  hold refused 24d
  hold other 24d

# Subscribers and blocked clients are silent for long. 24 days is the most that HAProxy takes.
defaults
  option tcpka
  retries 0
  timeout connect 2s
  timeout client 24d
  timeout server 24d
  timeout client-fin 30s
  timeout server-fin 30s
  timeout check 5s

frontend health
  mode http
  bind "${POD_IP}:8404"
  timeout client 10s
  monitor-uri /livez

frontend clients
  bind "${POD_IP}:6379"
  bind 127.0.0.1:6379
  # Of two primaries, one will lose its writes. Also, a pod counts as one until its first check.
  tcp-request inspect-delay 1s
  tcp-request content accept if { nbsrv(primary) eq 1 }
  tcp-request content reject if WAIT_END
  default_backend primary

backend primary
  option httpchk
  http-check send meth GET uri /primary ver HTTP/1.1 hdr Host localhost
  default-server check port 9121 inter 500ms rise 1 fall 2 on-marked-down shutdown-sessions
  default-server resolvers pods init-addr none resolve-prefer ipv4
  {{- if include "seawall.tlsSecret" . }}
  # The check has no secret. The clients' TLS is passed through, so they verify the server themselves.
  default-server check-ssl verify none
  {{- end }}
  {{- range include "seawall.hosts" (list . "server") | trim | splitList "\n" }}
  server {{ splitList "." . | first }} {{ . }}:6379
  {{- end }}
{{ end }}

{{- $proxy := .Values.proxy | default dict }}
{{- if and $proxy.enabled (not (include "seawall.hasBuiltinProxy" .)) }}
{{- if include "seawall.hasShards" . }}
{{- fail "proxy.enabled is for the modes group and sentinel. A cluster has several primaries, and needs a cluster client." }}
{{- end }}
{{- $name := printf "%s-proxy" (include "seawall.name" .) }}
{{- $service := printf "%s-primary" (include "seawall.name" .) }}
{{- $labels := include "seawall.clientLabels" (list . "proxy") }}
{{- $selector := include "seawall.clientServiceSelector" (list . "proxy" $service) }}
{{- $config := include "seawall.haproxy.cfg" . }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $service }}
  labels: {{- include "seawall.labels" . | nindent 4 }}
  {{- include "seawall.serviceSettings" $proxy.service }}
  selector: {{- $selector | nindent 4 }}
  ports:
    - {name: redis, port: 6379, targetPort: redis}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "seawall.labels" . | nindent 4 }}
data:
  haproxy.cfg: {{ toJson $config }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- include "seawall.labels" . | nindent 4 }}
spec:
  replicas: {{ $proxy.replicas | default 2 | int }}
  selector:
    matchLabels: {{- include "seawall.deploymentSelector" (list . "proxy") | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (fromYaml $labels) .Values.podLabels | toYaml | nindent 8 }}
      annotations:
        checksum/config: {{ sha256sum $config }}
        {{- with .Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      {{- include "seawall.clientPodSettings" . | nindent 6 }}
      {{- $spread := list (dict "topologyKey" "kubernetes.io/hostname") (dict "topologyKey" .Values.spread.zoneLabel) }}
      topologySpreadConstraints: {{- include "seawall.spread" (list . (fromYaml $labels) $spread) | nindent 8 }}
      containers:
        - name: proxy
          image: {{ $proxy.image | default "haproxy:3.2" | quote }}
          command: [haproxy, -W, -db, -f, /etc/seawall/haproxy.cfg]
          {{- include "seawall.containerSecurity" . | nindent 10 }}
          env:
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
          ports:
            - {name: redis, containerPort: 6379}
            - {name: health, containerPort: 8404}
          # It stays ready without a primary, so that the Service need not change in a failover.
          readinessProbe:
            httpGet: {path: /livez, port: health}
            initialDelaySeconds: 2
            periodSeconds: 2
            timeoutSeconds: 2
          resources: {{- toYaml $proxy.resources | nindent 12 }}
          volumeMounts:
            - {name: config, mountPath: /etc/seawall, readOnly: true}
      volumes:
        - name: config
          configMap: {name: {{ $name }}}
{{- if .Values.disruptionBudget }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- include "seawall.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- $selector | nindent 6 }}
{{- end }}
{{- end }}
