{{/*
Labels and selectors. A parent chart can have several deployments in one release, so the pods of a dependency also get the
label seawall/deployment. Pods of an earlier chart lack it, and a selector may ask for it only when they have been replaced.
*/}}

{{/* Matches the servers and sentinels of all deployments in the release. */}}
{{- define "seawall.releaseSelector" -}}
app.kubernetes.io/name: seawall
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* For pods that the servers' Services and policies must not select. Takes a list of the root and the component. */}}
{{- define "seawall.clientSelector" -}}
app.kubernetes.io/name: seawall-{{ last . }}
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
{{- end }}

{{/* The selector of a StatefulSet, which cannot change. Takes a list of the root and an entry of seawall.sets. */}}
{{- define "seawall.setSelector" -}}
{{ include "seawall.releaseSelector" (first .) }}
app.kubernetes.io/component: {{ (last .).component }}
seawall/set: {{ (last .).name | quote }}
{{- end }}

{{/* A further line for a list of labels. It is empty if the chart is installed by itself, and so is alone in its release. */}}
{{- define "seawall.ownLabel" -}}
{{- if not .Chart.IsRoot }}
seawall/deployment: {{ include "seawall.name" . | quote }}
{{- end }}
{{- end }}

{{/* Matches what this version of the chart makes for this deployment. */}}
{{- define "seawall.selector" -}}
{{ include "seawall.releaseSelector" . }}{{ include "seawall.ownLabel" . }}
{{- end }}

{{/* The labels of a pod that is no server or sentinel. Takes a list of the root and the component. */}}
{{- define "seawall.clientLabels" -}}
{{ include "seawall.clientSelector" . }}{{ include "seawall.ownLabel" (first .) }}
{{- end }}

{{- define "seawall.labels" -}}
{{ include "seawall.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end }}

{{/*
seawall.ownLabel for the selector of an object that `lookup` has not found. `helm template` finds none, also for a running release.
There the label is left out for a dependency without an alias, which must be the only one, and may have pods of an earlier chart.
*/}}
{{- define "seawall.labelIfNew" -}}
{{- if not .Chart.IsRoot }}
{{- if or (include "seawall.alias" .) (not (include "seawall.isRendered" .)) }}{{ include "seawall.ownLabel" . }}{{ end }}
{{- end }}
{{- end }}

{{/*
seawall.ownLabel if all pods behind a Service have it, and otherwise nothing.
Takes a list of the root, the Service's name, the kind of the pods' controllers, and a list of their names.
*/}}
{{- define "seawall.labelIfOnAllPods" -}}
{{- $root := first . }}
{{- if not $root.Chart.IsRoot }}
{{- $service := lookup "v1" "Service" $root.Release.Namespace (index . 1) }}
{{- if not $service }}
{{- include "seawall.labelIfNew" $root }}
{{- else }}
{{- $isRolledOut := true }}
{{- range $name := last . }}
{{- $live := lookup "apps/v1" (index $ 2) $root.Release.Namespace $name }}
{{- $hasLabel := dig "spec" "template" "metadata" "labels" "seawall/deployment" "" $live }}
{{- $isObserved := eq (dig "status" "observedGeneration" 0 $live | int) (dig "metadata" "generation" 0 $live | int) }}
{{- $isUpdated := eq (dig "status" "updatedReplicas" 0 $live | int) (dig "status" "replicas" 0 $live | int) }}
{{- $isRolledOut = and $isRolledOut $hasLabel $isObserved $isUpdated }}
{{- end }}
{{- if or $isRolledOut (dig "spec" "selector" "seawall/deployment" "" $service) }}{{ include "seawall.ownLabel" $root }}{{ end }}
{{- end }}
{{- end }}
{{- end }}

{{/* Matches all running servers and sentinels of this deployment. While some are of an earlier chart, it matches those of others too. */}}
{{- define "seawall.serviceSelector" -}}
{{ include "seawall.releaseSelector" . }}
{{- include "seawall.labelIfOnAllPods" (list . (printf "%s-pods" (include "seawall.name" .)) "StatefulSet" (include "seawall.setNames" . | fromJsonArray)) }}
{{- end }}

{{/* Empty unless seawall.serviceSelector can match the pods of another deployment. */}}
{{- define "seawall.sharesSelector" -}}
{{ if ne (include "seawall.serviceSelector" .) (include "seawall.selector" .) }}true{{ end }}
{{- end }}

{{/* A further line for a policy's selector. Unlike a Service, a policy can list the StatefulSets, whose names all pods have as a label. */}}
{{- define "seawall.onlyOwnSets" -}}
matchExpressions: [{key: seawall/set, operator: In, values: {{ include "seawall.setNames" . }}}]
{{- end }}

{{- define "seawall.setNames" -}}
{{- $names := list }}
{{- range include "seawall.sets" . | fromYamlArray }}{{ $names = append $names .name }}{{ end }}
{{- toJson $names }}
{{- end }}

{{/* Matches all running pods of the proxy or the console. Takes a list of the root, the component, and the name of its Service. */}}
{{- define "seawall.clientServiceSelector" -}}
{{- $root := first . }}
{{- $component := index . 1 }}
{{- include "seawall.clientSelector" (list $root $component) }}
{{- include "seawall.labelIfOnAllPods" (list $root (last .) "Deployment" (list (printf "%s-%s" (include "seawall.name" $root) $component))) }}
{{- end }}

{{/* The selector of a Deployment, which cannot change once it exists. Takes a list of the root and the component. */}}
{{- define "seawall.deploymentSelector" -}}
{{- $root := first . }}
{{- include "seawall.clientSelector" . }}
{{- if not $root.Chart.IsRoot }}
{{- with lookup "apps/v1" "Deployment" $root.Release.Namespace (printf "%s-%s" (include "seawall.name" $root) (last .)) }}
{{- if hasKey .spec.selector.matchLabels "seawall/deployment" }}{{ include "seawall.ownLabel" $root }}{{ end }}
{{- else }}
{{- include "seawall.labelIfNew" $root }}
{{- end }}
{{- end }}
{{- end }}
