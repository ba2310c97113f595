{{/* The pod template of a StatefulSet. Takes a list of the root and an entry of seawall.sets. */}}
{{- define "seawall.pod" -}}
{{- $root := first . }}
{{- $selector := include "seawall.setSelector" . | fromYaml }}
{{- $scheme := include "seawall.tlsSecret" $root | empty | ternary "HTTP" "HTTPS" }}
{{- with last . }}
{{- $isServer := eq .component "server" }}
{{- $own := ternary $root.Values $root.Values.sentinel $isServer }}
{{- $hasFlex := and $isServer ($root.Values.flex).enabled }}
{{- $config := include (printf "seawall.%s.conf" .component) $root -}}
metadata:
  labels: {{- merge (include "seawall.selector" $root | fromYaml) $selector $root.Values.podLabels | toYaml | nindent 4 }}
  annotations:
    checksum/config: {{ print $config ($root.Files.Glob "scripts/*").AsConfig (ternary "" .count $isServer) | sha256sum }}
    kubectl.kubernetes.io/default-container: {{ .component }}
    {{- with $root.Values.podAnnotations }}{{ toYaml . | nindent 4 }}{{ end }}
spec:
  {{- include "seawall.podSettings" $root | nindent 2 }}
  terminationGracePeriodSeconds: {{ int $root.Values.terminationGracePeriodSeconds }}
  affinity: {{- include "seawall.affinity" (list $root $selector) | nindent 4 }}
  {{- $spread := list (dict "topologyKey" $root.Values.spread.zoneLabel) }}
  {{- if eq $root.Values.mode "cluster" }}
  {{- /* The pods with the number 0 are the first primaries. A node with most of them would stop the cluster. */ -}}
  {{- $allShards := dict "matchLabels" (include "seawall.selector" $root | fromYaml) }}
  {{- $spread = append $spread (dict "topologyKey" "kubernetes.io/hostname" "matchLabelKeys" (list "apps.kubernetes.io/pod-index") "labelSelector" $allShards) }}
  {{- end }}
  topologySpreadConstraints: {{- include "seawall.spread" (list $root $selector $spread) | nindent 4 }}
  {{- with $own.initContainers }}
  initContainers: {{- include "seawall.extraContainers" (list $root . $own.resources) | nindent 4 }}
  {{- end }}
  containers:
    - name: {{ .component }}
      {{- include "seawall.container" (list $root (printf "start-%s.sh" .component)) | nindent 6 }}
        {{- if $isServer }}
        - {name: SHARED_USERS, value: {{ include "seawall.sharedUsers" $root | quote }}}
        {{- end }}
        {{- if and $isServer (dig "limits" "memory" "" ($root.Values.resources | default dict)) }}
        - {name: MEMORY_LIMIT_BYTES, valueFrom: {resourceFieldRef: {resource: limits.memory}}}
        - {name: MAXMEMORY_PERCENT, value: {{ quote $root.Values.maxmemoryPercent }}}
        {{- end }}
      ports:
        - {name: http, containerPort: 9121}
        {{- if $isServer }}
        - {name: redis, containerPort: 6379}
        {{- end }}
        {{- if include "seawall.hasBuiltinProxy" $root }}
        - {name: proxy, containerPort: 6380}
        {{- end }}
        {{- if eq $root.Values.mode "cluster" }}
        - {name: bus, containerPort: 16379}
        {{- else if or (not $isServer) (eq $root.Values.mode "group") }}
        - {name: sentinel, containerPort: 26379}
        {{- end }}
      # The script may wait for other pods before the server starts. /livez answers while the data is loaded.
      startupProbe:
        httpGet: {path: /livez, port: http, scheme: {{ $scheme }}}
        periodSeconds: 2
        timeoutSeconds: 2
        failureThreshold: 900
      # Two minutes, so that a slow command does not cost a restart.
      livenessProbe:
        httpGet: {path: /livez, port: http, scheme: {{ $scheme }}}
        periodSeconds: 10
        timeoutSeconds: 5
        failureThreshold: 12
      readinessProbe:
        httpGet: {path: /readyz, port: http, scheme: {{ $scheme }}}
        periodSeconds: 2
        timeoutSeconds: 2
      resources: {{- toYaml $own.resources | nindent 8 }}
      volumeMounts:
        - {name: data, mountPath: /data}
        {{- if $hasFlex }}
        - {name: flex, mountPath: /flex}
        {{- end }}
        {{- include "seawall.mounts" $root | nindent 8 }}
        {{- with $own.extraVolumeMounts }}{{ toYaml . | nindent 8 }}{{ end }}
    {{- if ne $root.Values.mode "sentinel" }}
    - name: join
      {{- include "seawall.container" (list $root (eq $root.Values.mode "cluster" | ternary "join-cluster.sh" "join-group.sh")) | nindent 6 }}
      readinessProbe:
        exec: {command: [test, -e, /run/seawall/joined]}
        periodSeconds: 5
        timeoutSeconds: 5
      resources: {{- include "seawall.joinResources" $root | nindent 8 }}
      volumeMounts:
        {{- include "seawall.mounts" $root | nindent 8 }}
    {{- end }}
    {{- with $own.sidecars }}{{ include "seawall.extraContainers" (list $root . dict) | nindent 4 }}{{ end }}
  volumes: {{- include "seawall.volumes" $root | nindent 4 }}
    {{- if $hasFlex }}{{ include "seawall.flexVolume" $root.Values.flex | nindent 4 }}{{ end }}
    {{- with $own.extraVolumes }}{{ toYaml . | nindent 4 }}{{ end }}
{{- end }}
{{- end }}

{{/*
Containers from the values. Takes a list of the root, the containers, and the resources for those that name none and end before the server starts.
Such a container adds nothing to what the pod requests. One with a `restartPolicy` goes on running, and would double that.
*/}}
{{- define "seawall.extraContainers" -}}
{{- $containers := list }}
{{- range index . 1 }}
{{- $container := include "seawall.containerSecurity" (first $) | fromYaml }}
{{- if not .image }}{{ $container = include "seawall.image" (first $) | fromYaml | merge $container }}{{ end }}
{{- if and (last $) (not .restartPolicy) }}{{ $_ := set $container "resources" (last $) }}{{ end }}
{{- range $key, $value := . }}{{ $_ := set $container $key $value }}{{ end }}
{{- $containers = append $containers $container }}
{{- end }}
{{- toYaml $containers }}
{{- end }}

{{/* What all pods have. */}}
{{- define "seawall.podSettings" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- end }}

{{/* The volumes that the scripts need. */}}
{{- define "seawall.volumes" -}}
- name: chart
  configMap: {name: {{ include "seawall.name" $ }}}
# In memory, because the configuration that is written here has the password.
- name: run
  emptyDir: {medium: Memory, sizeLimit: 8Mi}
{{- with include "seawall.tlsSecret" . }}
- name: tls
  secret:
    secretName: {{ quote . }}
    items: [{key: tls.crt, path: tls.crt}, {key: tls.key, path: tls.key}, {key: ca.crt, path: ca.crt}]
{{- end }}
{{- end }}

{{- define "seawall.mounts" -}}
- {name: chart, mountPath: /etc/seawall, readOnly: true}
- {name: run, mountPath: /run/seawall}
{{- if include "seawall.tlsSecret" . }}
- {name: tls, mountPath: /tls, readOnly: true}
{{- end }}
{{- end }}

{{- define "seawall.containerSecurity" -}}
securityContext:
  readOnlyRootFilesystem: true
  allowPrivilegeEscalation: false
  capabilities: {drop: [ALL]}
{{- end }}

{{/* Empty unless this Pod exists, is ready, and is not being deleted. */}}
{{- define "seawall.isReady" -}}
{{- if not (dig "metadata" "deletionTimestamp" "" .) }}
{{- range dig "status" "conditions" list . }}
{{- if and (eq .type "Ready") (eq .status "True") }}true{{ end }}
{{- end }}
{{- end }}
{{- end }}
