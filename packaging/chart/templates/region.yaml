{{- /* What an active-active region needs: values that fit, and a way for its peers to each server. */ -}}
{{- $name := include "seawall.name" . }}
{{- $region := .Values.region | default dict }}
{{- $regionLine := "(?im)^\\s*region\\s" }}

{{- if and $region.peers (not $region.name) }}
{{- fail "region.peers needs region.name, the name of this release's own region." }}
{{- end }}

{{- /* These two are also in hooks/check-upgrade.sh. */ -}}
{{- $files := dig "data" dict (lookup "v1" "ConfigMap" .Release.Namespace $name) }}
{{- if and $files.region (ne $files.region (include "seawall.region" .)) (not $region.allowChange) }}
{{- fail (printf "This release is the region %s, and would leave its deployment under that name for good. Repeat region.name, or follow Seawall's docs/kubernetes.md under Regions and set region.allowChange=true." $files.region) }}
{{- end }}
{{- if and $region.name (eq .Values.mode "sentinel") $files (not (regexMatch $regionLine (get $files "server.conf"))) }}
{{- if dig "spec" "replicas" 0 (lookup "apps/v1" "StatefulSet" .Release.Namespace $name) }}
{{- fail "This would make running servers a region one by one, and a failover among them could lose writes. Stop all pods first, as Seawall's docs/kubernetes.md says under Regions." }}
{{- end }}
{{- end }}

{{- if $region.name }}
{{- $hosts := include "seawall.hosts" (list . "server") | trim | splitList "\n" }}
{{- if include "seawall.hasShards" . }}
{{- fail "region.name is for the modes group and sentinel. A region cannot have shards." }}
{{- else if (.Values.flex).enabled }}
{{- fail "A region cannot use flex.enabled." }}
{{- else if regexMatch $regionLine (.Values.config | default "") }}
{{- fail "The region is named twice. Remove the line region from config, or region.name." }}
{{- else if hasKey ($region.peers | default dict) $region.name }}
{{- fail (printf "region.peers has %s, which is this release's own region. List only the others." $region.name) }}
{{- else if and $region.peers (include "seawall.generatesPassword" .) }}
{{- fail "A region logs in at its peers with its own password, so it cannot have a generated one. Give all regions the same in auth.existingSecret." }}
{{- else if gt (len $hosts) 16 }}
{{- fail "sentinel.servers must be at most 16 in a region, since its peers can list no more addresses." }}
{{- end }}

{{- /* Peers must find the primary, so each server has its own Service. */ -}}
{{- range $hosts }}
{{- $pod := splitList "." . | first }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $pod }}-region
  labels: {{- include "seawall.labels" $ | nindent 4 }}
  {{- include "seawall.serviceSettings" ($region.service | default dict | toJson | replace "{pod}" $pod | fromJson) }}
  # A primary is not ready until it has caught up. Regions that start together can do so only by reaching each other.
  publishNotReadyAddresses: true
  selector: {{- include "seawall.releaseSelector" $ | nindent 4 }}
    statefulset.kubernetes.io/pod-name: {{ $pod }}
  ports:
    - {name: redis, port: 6379, targetPort: redis}
{{- end }}
{{- end }}
