{{/* Where pods run, and what they may use. */}}

{{/*
The resources of the container `join` or of a Job. Takes a list of the root, the values' key, and the defaults for both cases.
A quota on CPU limits and the class Guaranteed apply to all containers, so with a CPU limit on the servers the defaults have one too.
*/}}
{{- define "seawall.helperResources" -}}
{{- $values := (first .).Values }}
{{- with (get $values (index . 1) | default dict).resources }}
{{- toYaml . }}
{{- else }}
{{- if (($values.resources).limits).cpu }}
{{- dict "requests" (fromYaml (last $)) "limits" (fromYaml (last $)) | toYaml }}
{{- else }}
{{- index $ 2 | fromYaml | toYaml }}
{{- end }}
{{- end }}
{{- end }}

{{- define "seawall.joinResources" -}}
{{ include "seawall.helperResources" (list . "join" "{requests: {cpu: 10m, memory: 16Mi}, limits: {memory: 64Mi}}" "{cpu: 100m, memory: 64Mi}") }}
{{- end }}

{{- define "seawall.jobResources" -}}
{{ include "seawall.helperResources" (list . "jobs" "{requests: {cpu: 50m, memory: 64Mi}, limits: {memory: 256Mi}}" "{cpu: 250m, memory: 256Mi}") }}
{{- end }}

{{/* The affinity of a StatefulSet's pods: that of the values, and the chart's own term. Takes a list of the root and the set's selector. */}}
{{- define "seawall.affinity" -}}
{{- $values := (first .).Values }}
{{- $affinity := $values.affinity | default dict | deepCopy }}
{{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" (last .)) }}
{{- if ne $values.spread.nodes "required" }}{{ $term = dict "weight" 100 "podAffinityTerm" $term }}{{ end }}
{{- $key := printf "%sDuringSchedulingIgnoredDuringExecution" $values.spread.nodes }}
{{- $apart := $affinity.podAntiAffinity | default dict }}
{{- $_ := set $apart $key (prepend (get $apart $key | default list) $term) }}
{{- set $affinity "podAntiAffinity" $apart | toYaml }}
{{- end }}

{{/* Other pods get only the terms on nodes. Terms on pods that suit the servers could leave no node for a Job. */}}
{{- define "seawall.clientPodSettings" -}}
{{ include "seawall.podSettings" . }}
{{- with (.Values.affinity).nodeAffinity }}
affinity:
  nodeAffinity: {{- toYaml . | nindent 4 }}
{{- end }}
{{- end }}

{{/*
Topology spread constraints. Takes a list of the root, the labels of the pods to spread, and a list of the chart's own constraints.
Kubernetes refuses two with the same key and action, so the one from the values replaces the chart's.
*/}}
{{- define "seawall.spread" -}}
{{- $defaults := dict "maxSkew" 1 "whenUnsatisfiable" "ScheduleAnyway" "labelSelector" (dict "matchLabels" (index . 1)) }}
{{- $constraints := list }}
{{- $seen := dict }}
{{- range concat ((first .).Values.topologySpreadConstraints | default list) (last .) }}
{{- $constraint := deepCopy . }}
{{- range $key, $value := $defaults }}
{{- if not (hasKey $constraint $key) }}{{ $_ := set $constraint $key $value }}{{ end }}
{{- end }}
{{- $pair := printf "%s %s" $constraint.topologyKey $constraint.whenUnsatisfiable }}
{{- if not (hasKey $seen $pair) }}{{ $constraints = append $constraints $constraint }}{{ end }}
{{- $_ := set $seen $pair true }}
{{- end }}
{{- toYaml $constraints }}
{{- end }}
