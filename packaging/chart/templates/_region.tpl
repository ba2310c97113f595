{{/* Empty unless the release is an active-active region. After `--reuse-values` an older release lacks `region`. */}}
{{- define "seawall.region" -}}
{{ (.Values.region).name | default "" }}
{{- end }}

{{- define "seawall.region.conf" -}}
{{- with include "seawall.region" . }}
region {{ . }}
{{- range $name, $addresses := $.Values.region.peers }}
region-peer {{ $name }} {{ join " " $addresses }}
{{- end }}
{{- end }}
{{- end }}

{{/* Empty unless the chart makes the password. */}}
{{- define "seawall.generatesPassword" -}}
{{- $generated := list "" (printf "%s-login" (include "seawall.name" .)) -}}
{{ if and .Values.auth.enabled (has (.Values.auth.existingSecret | default "") $generated) }}true{{ end }}
{{- end }}
