{{- /*
Where `lookup` finds nothing, this hook makes the checks of checks.yaml. It needs no rights: it mounts the ConfigMap that is live.
That ConfigMap has the scripts of the running chart, so the hook brings its own.
*/ -}}
{{- if include "seawall.isRendered" . }}
{{- $name := include "seawall.name" . }}
{{- $formerName := include "seawall.nameWithoutAlias" . }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-check
  labels: {{- include "seawall.labels" . | nindent 4 }}
    app.kubernetes.io/component: check
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    # Before the Job that moves slots.
    helm.sh/hook-weight: "-1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  # A pod that cannot start must not hold a sync up for ever.
  activeDeadlineSeconds: 900
  # `kubectl apply` takes it for an ordinary Job, and could not change one that is left.
  ttlSecondsAfterFinished: 600
  template:
    metadata:
      labels: {{- merge (include "seawall.clientLabels" (list . "check") | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      annotations: {{- toYaml .Values.podAnnotations | nindent 8 }}
    spec:
      restartPolicy: Never
      {{- include "seawall.clientPodSettings" . | nindent 6 }}
      containers:
        - name: check
          {{- include "seawall.image" . | nindent 10 }}
          command: [bash, -c, {{ .Files.Get "hooks/check-upgrade.sh" | toJson }}]
          workingDir: /etc/seawall
          terminationMessagePolicy: FallbackToLogsOnError
          {{- include "seawall.containerSecurity" . | nindent 10 }}
          env:
            - {name: NAME, value: {{ quote $name }}}
            - {name: FORMER_NAME, value: {{ quote $formerName }}}
            - {name: ALIAS, value: {{ include "seawall.alias" . | quote }}}
            - {name: HAS_POD_LABEL, value: {{ eq $name (get (.Values.podLabels | default dict) "seawall/deployment") | quote }}}
            - {name: MODE, value: {{ .Values.mode }}}
            - {name: SETS, value: {{ include "seawall.setChecksums" . | trim | toJson }}}
            - {name: HAS_TLS, value: {{ include "seawall.tlsSecret" . | empty | not | quote }}}
            - {name: GENERATES_PASSWORD, value: {{ include "seawall.generatesPassword" . | empty | not | quote }}}
            - {name: SHARED_USERS, value: {{ include "seawall.sharedUsers" . | quote }}}
            - {name: REGION, value: {{ include "seawall.region" . | quote }}}
            - {name: ALLOW_REGION_CHANGE, value: {{ (.Values.region).allowChange | empty | not | quote }}}
            - {name: ALLOW_SCALE_DOWN, value: {{ .Values.allowScaleDown | empty | not | quote }}}
            - {name: ALLOW_UNREADY_PODS, value: {{ .Values.allowUnreadyPods | empty | not | quote }}}
          resources: {{- include "seawall.jobResources" . | nindent 12 }}
          volumeMounts:
            - {name: live, mountPath: /etc/seawall/live, readOnly: true}
            - {name: former, mountPath: /etc/seawall/former, readOnly: true}
            # Bash may keep a here-string in a file.
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: live
          configMap: {name: {{ $name }}, optional: true}
        - name: former
          configMap: {name: {{ $formerName }}, optional: true}
        - name: tmp
          emptyDir: {medium: Memory, sizeLimit: 1Mi}
{{- end }}
