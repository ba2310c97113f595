{{/* The limit is explicit, since a volume may share its file system, whose free space the server would go by. */}}
{{- define "seawall.flex.conf" -}}
{{- if (.Values.flex).enabled }}
{{- $size := required "flex.enabled needs flex.size." .Values.flex.size }}
{{- $mebibytes := mul (regexFind "^[0-9]+" $size) (hasSuffix "Ti" $size | ternary 1048576 1024) }}
enable-flex yes
flex-storage-path /flex
flex-max-storage {{ div (mul $mebibytes 9) 10 }}mb
{{- end }}
{{- end }}

{{/* The file is emptied at each start. So the volume belongs to the pod, and an upgrade can add or change it. */}}
{{- define "seawall.flexVolume" -}}
- name: flex
  {{- if eq (.volume | default "claim") "emptyDir" }}
  emptyDir: {sizeLimit: {{ .size }}}
  {{- else }}
  ephemeral:
    volumeClaimTemplate:
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .size }}
  {{- end }}
{{- end }}
