{{- $backup := .Values.backup | default dict }}
{{- if $backup.schedule }}
{{- $s3 := $backup.s3 | default dict }}
{{- if eq (empty $backup.existingClaim) (empty $s3.url) }}
{{- fail "backup.schedule needs one place for the backups: set either backup.existingClaim or backup.s3.url." }}
{{- end }}
{{- if and $s3.sseKmsKeyId (ne ($s3.sse | default "") "aws:kms") }}
{{- fail "backup.s3.sseKmsKeyId needs backup.s3.sse=aws:kms." }}
{{- end }}
{{- if and (or $s3.sse $s3.storageClass) (not $s3.url) }}
{{- fail "backup.s3.sse and backup.s3.storageClass need backup.s3.url. They do not apply to backup.existingClaim." }}
{{- end }}
{{- $account := $backup.serviceAccount | default dict }}
{{- $accountName := $account.name }}
{{- if and $s3.url (not (or $s3.existingSecret $account.create $account.name)) }}
{{- fail "backup.s3.url needs credentials: backup.s3.existingSecret, a Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or backup.serviceAccount with create or name." }}
{{- end }}
{{- if $account.create }}
{{- $accountName = $account.name | default (printf "%s-backup" (include "seawall.name" .)) }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ quote $accountName }}
  labels: {{- include "seawall.labels" . | nindent 4 }}
  annotations: {{- toYaml ($account.annotations | default dict) | nindent 4 }}
# EKS mounts a token of its own. The one for the API server is not needed.
automountServiceAccountToken: false
---
{{- else if $account.annotations }}
{{- fail "backup.serviceAccount.annotations needs backup.serviceAccount.create. The chart does not change an account of yours." }}
{{- end }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ include "seawall.name" . }}-backup
  labels: {{- include "seawall.labels" . | nindent 4 }}
spec:
  schedule: {{ quote $backup.schedule }}
  timeZone: {{ $backup.timeZone | default "Etc/UTC" | quote }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # A backup fails during a failover. Kubernetes waits 10 s before the second attempt, and then twice as long each time.
      backoffLimit: 4
      activeDeadlineSeconds: {{ $backup.timeoutSeconds | default 21600 | int }}
      template:
        metadata:
          labels: {{- merge (include "seawall.clientLabels" (list . "backup") | fromYaml) .Values.podLabels | toYaml | nindent 12 }}
          annotations: {{- toYaml .Values.podAnnotations | nindent 12 }}
        spec:
          restartPolicy: Never
          # Always named: Kubernetes would restore a removed name from the deprecated field serviceAccount.
          serviceAccountName: {{ $accountName | default "default" | quote }}
          {{- include "seawall.clientPodSettings" . | nindent 10 }}
          containers:
            - name: backup
              {{- include "seawall.container" (list . "back-up.sh") | nindent 14 }}
              {{- if $s3.url }}
                - {name: S3_URL, value: {{ quote $s3.url }}}
                {{- range $name, $value := dict "S3_SSE" $s3.sse "S3_SSE_KMS_KEY_ID" $s3.sseKmsKeyId "S3_STORAGE_CLASS" $s3.storageClass }}
                {{- if $value }}
                - {name: {{ $name }}, value: {{ quote $value }}}
                {{- end }}
                {{- end }}
                {{- range $name, $value := $s3.env }}
                - {name: {{ quote $name }}, value: {{ quote $value }}}
                {{- end }}
              {{- with $s3.existingSecret }}
              envFrom:
                - secretRef: {name: {{ quote . }}}
              {{- end }}
              {{- else }}
                - {name: BACKUP_DIRECTORY, value: /backups/{{ include "seawall.name" . }}}
                - {name: KEEP, value: {{ $backup.keep | default 7 | int | quote }}}
              {{- end }}
              resources: {{- toYaml $backup.resources | nindent 16 }}
              volumeMounts: {{- include "seawall.mounts" . | nindent 16 }}
                - {name: backups, mountPath: /backups}
                {{- with $backup.extraVolumeMounts }}{{ toYaml . | nindent 16 }}{{ end }}
          volumes: {{- include "seawall.volumes" . | nindent 12 }}
            - name: backups
              {{- with $backup.existingClaim }}
              persistentVolumeClaim: {claimName: {{ quote . }}}
              {{- else }}
              # The whole backup is written here before its upload.
              emptyDir: {}
              {{- end }}
            {{- with $backup.extraVolumes }}{{ toYaml . | nindent 12 }}{{ end }}
{{- end }}
