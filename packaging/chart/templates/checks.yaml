{{- /* Refuses upgrades that would drop data or votes, or cause an outage. Each check that needs `lookup` is also in hooks/check-upgrade.sh. */ -}}
{{- $name := include "seawall.name" . }}

{{- /* Helm gives all charts of a release the same .Release, so each deployment notes its name there. */ -}}
{{- $key := printf "seawall/%s" $name }}
{{- with get .Release $key }}
{{- fail (printf "The dependencies %s and %s would both have the name %s. Set fullnameOverride for the one that does not run yet." . $.Chart.Name $name) }}
{{- end }}
{{- $_ := set .Release $key .Chart.Name }}

{{- /* In a rendering, the selectors of a dependency without an alias match all pods of the release. See seawall.labelIfNew. */ -}}
{{- if and (not .Chart.IsRoot) (include "seawall.isRendered" .) }}
{{- $dependencies := append (get .Release "seawall.dependencies" | default list) .Chart.Name }}
{{- $_ := set .Release "seawall.dependencies" $dependencies }}
{{- if and (has "seawall" $dependencies) (gt (len $dependencies) 1) }}
{{- fail "The dependency without an alias would select the pods of the others. Give it an alias, as Seawall's docs/kubernetes.md says under Argo CD." }}
{{- end }}
{{- end }}

{{- $audit := .Values.audit | default dict }}
{{- if and $audit.enabled (eq .Values.mode "sentinel") (not .Values.sentinel.extraVolumeMounts) (not (regexMatch "^(/dev/|/data/|$)" ($audit.path | default ""))) }}
{{- fail "Sentinels write audit.path too. Give them its volume with sentinel.extraVolumes and sentinel.extraVolumeMounts." }}
{{- end }}

{{- $hasLogin := or .Values.auth.enabled (.Values.tls).authClients (regexMatch "(?im)^\\s*(requirepass|aclfile|user\\s+default)\\s" (.Values.config | default "")) }}
{{- $services := dict "service" .Values.service }}
{{- range $key := list "proxy" "console" }}
{{- $values := get $.Values $key | default dict }}
{{- if $values.enabled }}{{ $_ := set $services (printf "%s.service" $key) $values.service }}{{ end }}
{{- end }}
{{- if include "seawall.region" . }}{{ $_ := set $services "region.service" .Values.region.service }}{{ end }}
{{- range $key, $service := $services }}
{{- if and (has (($service).type | default "") (list "NodePort" "LoadBalancer")) (not $hasLogin) }}
{{- fail (printf "%s.type=%s would let clients from outside Kubernetes in without a login. Set auth.enabled or tls.authClients." $key $service.type) }}
{{- end }}
{{- end }}

{{- $files := dig "data" dict (lookup "v1" "ConfigMap" .Release.Namespace $name) }}
{{- $mode := $files.mode | default .Values.mode }}
{{- if ne $mode .Values.mode }}
{{- fail (printf "This release has the mode %s, and cannot change to %s. Repeat the values that you installed it with, or install another release and move the data." $mode .Values.mode) }}
{{- end }}

{{- if and (eq .Values.mode "cluster") (lt (int .Values.cluster.shards) 3) }}
{{- fail "cluster.shards must be at least 3 in the mode cluster, since the primaries vote on failovers." }}
{{- end }}

{{- $hasLimit := or (dig "limits" "memory" "" (.Values.resources | default dict)) (regexMatch "(?im)^\\s*maxmemory\\s" (.Values.config | default "")) }}
{{- if and (.Values.flex).enabled (not $hasLimit) }}
{{- fail "flex.enabled needs resources.limits.memory, or a line maxmemory in config. Otherwise each server would take half of its node's memory." }}
{{- end }}

{{- $sets := include "seawall.sets" . | fromYamlArray }}
{{- if and (eq .Values.mode "cluster") (not (hasKey $files "change-shards.sh")) }}
{{- /* The release has an earlier chart, which cannot drain a shard. */ -}}
{{- $sets = append $sets (dict "name" (printf "%s-shard-%d" $name (int .Values.cluster.shards)) "count" 0) }}
{{- else if eq .Values.mode "sentinel" }}
{{- /* A primary that is removed hands its role over, and replicas have no vote. */ -}}
{{- $sets = rest $sets }}
{{- end }}
{{- range $sets }}
{{- $count := dig "spec" "replicas" 0 (lookup "apps/v1" "StatefulSet" $.Release.Namespace .name) | int }}
{{- if and (gt $count (int .count)) (not $.Values.allowScaleDown) }}
{{- fail (printf "This would shrink %s from %d pods to %d. Take them out first, as Seawall's docs/kubernetes.md says under Scale, and then set allowScaleDown=true." .name $count (int .count)) }}
{{- end }}
{{- end }}

{{- $hasTls := not (empty (include "seawall.tlsSecret" .)) }}
{{- if and (.Values.tls).authClients (not $hasTls) }}
{{- fail "tls.authClients needs tls.existingSecret." }}
{{- end }}
{{- range $set := include "seawall.sets" . | fromYamlArray }}
{{- with $live := lookup "apps/v1" "StatefulSet" $.Release.Namespace $set.name }}
{{- if and $live.spec.replicas (ne $hasTls (eq "true" (dig "metadata" "annotations" "seawall/tls" "" $live))) }}
{{- fail "This would turn TLS on or off, and pods with and without it cannot reach each other. Repeat the release's tls.existingSecret, or stop all pods first, as Seawall's docs/kubernetes.md says under TLS." }}
{{- end }}

{{- /* An update goes from the highest number down. It waits neither for pods with lower numbers, nor for the disruption budget. */ -}}
{{- $replacesPods := ne (include "seawall.pod" (list $ $set) | sha256sum) (dig "metadata" "annotations" "checksum/pod" "" $live) }}
{{- $ready := dig "status" "readyReplicas" 0 $live | int }}
{{- if and $replacesPods (gt $ready 0) (lt $ready (int $live.spec.replicas)) (not $.Values.allowUnreadyPods) }}
{{- $down := "" }}
{{- range until (int $live.spec.replicas) }}
{{- $pod := printf "%s-%d" $set.name . }}
{{- if not (include "seawall.isReady" (lookup "v1" "Pod" $.Release.Namespace $pod)) }}
{{- $down = $pod }}
{{- else if $down }}
{{- fail (printf "%s is not ready, and this upgrade would stop %s without waiting for it. Wait until it is ready. If it needs this upgrade, set allowUnreadyPods=true, and expect an outage." $down $pod) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
