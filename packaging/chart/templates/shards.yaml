{{- /*
The hook that moves slots. Before and after a change it is the same Job, so each run ends one that has outlasted Helm's timeout.
It runs after every upgrade, since an earlier one may have added pods and then failed before its hook.
*/ -}}
{{- if include "seawall.hasShards" . }}
{{- $name := include "seawall.name" . }}
{{- $shards := int .Values.cluster.shards }}
{{- $isLive := lookup "v1" "ConfigMap" .Release.Namespace $name }}
{{- $shrinks := lookup "apps/v1" "StatefulSet" .Release.Namespace (printf "%s-shard-%d" $name $shards) }}
{{- $grows := and $isLive (not (contains (printf "%s-shard-%d-0." $name (sub $shards 1)) (dig "data" "servers" "" $isLive))) }}
{{- /* A Job that has succeeded is deleted. */ -}}
{{- $isUnfinished := and $isLive (lookup "batch/v1" "Job" .Release.Namespace (printf "%s-shards" $name)) }}
{{- $hooks := list "post-upgrade" "pre-rollback" "post-rollback" }}
{{- if eq .Values.mode "strong-cluster" }}{{ $hooks = append $hooks "post-install" }}{{ end }}
{{- if or $shrinks (not $isLive) }}{{ $hooks = append $hooks "pre-upgrade" }}{{ end }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-shards
  labels: {{- include "seawall.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: {{ join "," $hooks }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 4
  {{- if not $isLive }}
  # `kubectl apply` takes it for an ordinary Job, and could not change one that is left.
  ttlSecondsAfterFinished: 120
  {{- end }}
  template:
    metadata:
      labels: {{- merge (include "seawall.clientLabels" (list . "shards") | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      annotations: {{- toYaml .Values.podAnnotations | nindent 8 }}
    spec:
      restartPolicy: Never
      {{- include "seawall.clientPodSettings" . | nindent 6 }}
      containers:
        - name: shards
          {{- include "seawall.container" (list . "optional" "change-shards.sh") | nindent 10 }}
            - {name: SHARDS, value: {{ quote $shards }}}
            - {name: CHECKSUM, value: {{ include "seawall.checksum" . }}}
            - {name: MUST_BALANCE, value: {{ or $grows $isUnfinished | empty | not | quote }}}
          resources: {{- include "seawall.jobResources" . | nindent 12 }}
          volumeMounts: {{- include "seawall.mounts" . | nindent 12 }}
      volumes: {{- include "seawall.volumes" . | replace "configMap: {" "configMap: {optional: true, " | nindent 8 }}
{{- end }}
