{{/* At most 40 characters, so that the names of pods and of their revisions fit into labels. */}}
{{- define "seawall.name" -}}
{{- $name := include "seawall.nameWithoutAlias" . -}}
{{- if and (include "seawall.alias" .) (not .Values.fullnameOverride) -}}
{{- /* The result is kept, because the name is used often and each lookup is a request. */ -}}
{{- if not .seawallName }}{{ $_ := set . "seawallName" (include "seawall.nameWithAlias" (list . $name)) }}{{ end -}}
{{- $name = .seawallName -}}
{{- end -}}
{{- $name -}}
{{- end }}

{{- define "seawall.nameWithoutAlias" -}}
{{- $name := ternary .Release.Name (printf "%s-seawall" .Release.Name) (contains "seawall" .Release.Name) -}}
{{ .Values.fullnameOverride | default $name | replace "." "-" | trunc 40 | trimSuffix "-" }}
{{- end }}

{{/*
Empty unless the chart is rendered without a cluster, as by `helm template` and Argo CD. They claim to install, also for a running release.
Only there is the result of listing empty, without even `items`. It is kept, because each lookup is a request.
*/}}
{{- define "seawall.isRendered" -}}
{{- if not (hasKey . "seawallIsRendered") -}}
{{- $found := or (lookup "v1" "ConfigMap" .Release.Namespace (include "seawall.name" .)) (lookup "v1" "ConfigMap" .Release.Namespace "") -}}
{{- $_ := set . "seawallIsRendered" (empty $found) -}}
{{- end -}}
{{ if .seawallIsRendered }}true{{ end }}
{{- end }}

{{/* Empty unless a parent chart has given this dependency an alias. */}}
{{- define "seawall.alias" -}}
{{ if and (not .Chart.IsRoot) (ne .Chart.Name "seawall") }}{{ .Chart.Name }}{{ end }}
{{- end }}

{{/*
The name is RELEASE-ALIAS. A deployment that already runs under the name without the alias keeps that, since its volumes have it.
Its ConfigMap tells which dependency it belongs to, unless an earlier chart wrote it. Takes a list of the root and that name.
*/}}
{{- define "seawall.nameWithAlias" -}}
{{- $root := first . -}}
{{- $live := lookup "v1" "ConfigMap" $root.Release.Namespace (last .) -}}
{{- $release := dig "metadata" "labels" "app.kubernetes.io/instance" "" $live -}}
{{- if and (eq $release $root.Release.Name) (eq $root.Chart.Name (dig "data" "dependency" $root.Chart.Name $live)) -}}
{{ last . }}
{{- else -}}
{{ printf "%s-%s" $root.Release.Name $root.Chart.Name | lower | replace "." "-" | replace "_" "-" | trunc 40 | trimAll "-" }}
{{- end -}}
{{- end }}

{{/* A pod's host name is its name, a dot, and this. */}}
{{- define "seawall.domain" -}}
{{ include "seawall.name" . }}-pods.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The Secret and the key of the password. */}}
{{- define "seawall.password" -}}
{{- if .Values.auth.existingSecret -}}
name: {{ .Values.auth.existingSecret | quote }}
key: {{ .Values.auth.existingSecretKey | quote }}
{{- else -}}
name: {{ include "seawall.name" . }}-login
key: password
{{- end -}}
{{- end }}

{{/*
Whether servers get `acl-shared`: yes, no, or if-supported by the image. The ConfigMap keeps the answer for the next upgrade.
A rendering gets the answer for a new release, and its check refuses that for one that runs without shared users.
*/}}
{{- define "seawall.sharedUsers" -}}
{{- $live := lookup "v1" "ConfigMap" .Release.Namespace (include "seawall.name" .) -}}
{{- if kindIs "bool" .Values.auth.sharedUsers -}}
{{ ternary "yes" "no" .Values.auth.sharedUsers }}
{{- else if or $live .Release.IsUpgrade -}}
{{ dig "data" "shared-users" "no" $live }}
{{- else -}}
if-supported
{{- end -}}
{{- end }}

{{/* Empty unless the mode is one of the two kinds of cluster. */}}
{{- define "seawall.hasShards" -}}
{{ if has .Values.mode (list "cluster" "strong-cluster") }}true{{ end }}
{{- end }}

{{/* Tells a hook whether its own values have been applied yet. */}}
{{- define "seawall.checksum" -}}
{{ list .Chart.Version .Release.Revision .Values | toJson | sha256sum | quote }}
{{- end }}

{{/* The StatefulSets of the mode. A shard has its own, so that its pods can be kept on different nodes. */}}
{{- define "seawall.sets" -}}
{{- $name := include "seawall.name" . -}}
{{- if include "seawall.hasShards" . }}
{{- $count := eq .Values.mode "cluster" | ternary (add1 .Values.cluster.replicasPerShard) .Values.group.members }}
{{- range until (int .Values.cluster.shards) }}
- {name: {{ $name }}-shard-{{ . }}, component: server, count: {{ $count }}}
{{- end }}
{{- else if eq .Values.mode "sentinel" }}
- {name: {{ $name }}, component: server, count: {{ .Values.sentinel.servers }}}
- {name: {{ $name }}-sentinel, component: sentinel, count: {{ .Values.sentinel.sentinels }}}
{{- else }}
- {name: {{ $name }}, component: server, count: {{ .Values.group.members }}}
{{- end }}
{{- end }}

{{/* A line for each StatefulSet: its name, its number of pods, and the checksum of its pod template. */}}
{{- define "seawall.setChecksums" -}}
{{- range include "seawall.sets" . | fromYamlArray -}}
{{ printf "%s %d %s\n" .name (int .count) (include "seawall.pod" (list $ .) | sha256sum) }}
{{- end -}}
{{- end }}

{{/* The host names of a component's pods, one a line. Takes a list of the root and the component. */}}
{{- define "seawall.hosts" -}}
{{- $root := first . -}}
{{- $component := last . -}}
{{- range $set := include "seawall.sets" $root | fromYamlArray -}}
{{- if eq $set.component $component -}}
{{- range until (int $set.count) -}}
{{ printf "%s-%d.%s\n" $set.name . (include "seawall.domain" $root) }}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end }}

{{- define "seawall.http" -}}
http-port 9121
http-bind * -::*
{{- end }}

{{/* Empty without TLS. After `--reuse-values` an older release lacks `tls`, `proxy` and `backup`, and their defaults. */}}
{{- define "seawall.tlsSecret" -}}
{{ (.Values.tls).existingSecret | default "" }}
{{- end }}

{{/* Takes a list of the root and the port. */}}
{{- define "seawall.tls.conf" -}}
{{- if include "seawall.tlsSecret" (first .) }}
port 0
tls-port {{ last . }}
tls-cert-file /tls/tls.crt
tls-key-file /tls/tls.key
tls-ca-cert-file /tls/ca.crt
tls-auth-clients {{ if (first .).Values.tls.authClients }}yes{{ else }}no{{ end }}
tls-auto-reload-interval 10
tls-replication yes
tls-cluster yes
http-tls yes
{{- end }}
{{- end }}

{{/* Empty unless the members open proxy ports. After `--reuse-values` an older release lacks `proxy.kind`, and keeps HAProxy. */}}
{{- define "seawall.hasBuiltinProxy" -}}
{{ if and (.Values.proxy).enabled (eq ((.Values.proxy).kind | default "haproxy") "builtin") }}true{{ end }}
{{- end }}

{{- define "seawall.proxy.conf" -}}
{{- if include "seawall.hasBuiltinProxy" . }}
{{ include "seawall.tlsSecret" . | empty | ternary "proxy-port" "proxy-tls-port" }} 6380
{{- end }}
{{- end }}

{{- define "seawall.audit.conf" -}}
{{- $audit := .Values.audit | default dict }}
{{- if $audit.enabled }}
audit-log {{ $audit.path | default "/dev/stderr" | quote }}
{{- with $audit.events }}
audit-events {{ join " " . }}
{{- end }}
{{- with $audit.users }}
audit-users {{- range . }} {{ quote . }}{{ end }}
{{- end }}
{{- end }}
{{- end }}

{{- define "seawall.server.conf" -}}
dir /data
protected-mode no
appendonly yes
shutdown-on-sigterm failover
{{ include "seawall.http" . }}
{{- include "seawall.tls.conf" (list . 6379) }}
{{- include "seawall.proxy.conf" . }}
{{- include "seawall.flex.conf" . }}
{{- include "seawall.region.conf" . }}
{{- include "seawall.audit.conf" . }}
{{- if eq .Values.mode "group" }}
group {{ .Values.primaryName }} {{ include "seawall.hosts" (list . "server") | trim | replace "\n" " " }}
{{- else if eq .Values.mode "strong-cluster" }}
# Each pod adds the line `group`, with the {{ .Values.group.members }} members of its shard.
cluster-enabled yes
{{- else if eq .Values.mode "cluster" }}
cluster-enabled yes
cluster-preferred-endpoint-type hostname
# A replica stays in the shard of its StatefulSet.
cluster-allow-replica-migration no
{{- else }}
# An update replaces a sentinel at the same time as a server. The others may then need a second election for a handover.
shutdown-timeout 30
{{- end }}
{{ .Values.config }}
{{- end }}

{{- define "seawall.sentinel.conf" -}}
dir /data
{{ include "seawall.http" . }}
{{- include "seawall.tls.conf" (list . 26379) }}
{{- include "seawall.audit.conf" . }}
sentinel state-config-file /data/state.conf
sentinel announce-hostnames yes
sentinel down-after-milliseconds {{ .Values.primaryName }} {{ int .Values.sentinel.downAfterMilliseconds }}
sentinel failover-timeout {{ .Values.primaryName }} {{ int .Values.sentinel.failoverTimeoutMilliseconds }}
{{ .Values.sentinel.config }}
{{- end }}

{{- define "seawall.image" -}}
{{- if .Values.image.digest -}}
image: {{ printf "%s@%s" .Values.image.repository .Values.image.digest | quote }}
{{- else -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
{{- end }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
{{- end }}

{{/*
What all containers have. Takes a list of the root and the script to run.
With "optional" between them it does nothing while the release has no such script: Argo CD runs hooks before the first install, too.
*/}}
{{- define "seawall.container" -}}
{{- $root := first . -}}
{{ include "seawall.image" $root }}
{{- if has "optional" (rest .) }}
command: [bash, -c, '[ ! -e "$0" ] || exec bash "$0"', /etc/seawall/{{ last . }}]
{{- else }}
command: [bash, /etc/seawall/{{ last . }}]
{{- end }}
{{ include "seawall.containerSecurity" $root }}
env:
  - {name: MODE, value: {{ $root.Values.mode }}}
  - {name: PRIMARY_NAME, value: {{ $root.Values.primaryName | quote }}}
  - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
  - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
  - {name: POD_DOMAIN, value: {{ include "seawall.domain" $root | quote }}}
  {{- if include "seawall.tlsSecret" $root }}
  - {name: TLS_OPTIONS, value: --tls --cacert /tls/ca.crt --cert /tls/tls.crt --key /tls/tls.key}
  {{- end }}
  {{- if $root.Values.auth.enabled }}
  - name: REDISCLI_AUTH
    valueFrom:
      secretKeyRef: {{- include "seawall.password" $root | nindent 8 }}
        {{- if has "optional" (rest .) }}
        optional: true
        {{- end }}
  {{- end }}
{{- end }}

{{/* A Service's annotations and the start of its `spec`. Takes the values of that Service, which may be missing. */}}
{{- define "seawall.serviceSettings" -}}
{{- $service := . | default dict }}
{{- with $service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
{{- end }}
spec:
{{- /* The type is left out by default, so that an upgrade keeps one that was set by hand. */ -}}
{{- range $key := list "type" "loadBalancerClass" "loadBalancerSourceRanges" }}
{{- with get $service $key }}
  {{ $key }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- end }}
