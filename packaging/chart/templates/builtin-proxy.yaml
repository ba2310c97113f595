{{- /*
One address for the primary, through the members' proxy ports. Each member's proxy leads to the primary, so any ready pod will do.
*/ -}}
{{- if include "seawall.hasBuiltinProxy" . }}
{{- if ne .Values.mode "group" }}
{{- fail "proxy.kind=builtin is only for the mode group. With Sentinel use proxy.kind=haproxy. A cluster needs a cluster client." }}
{{- end }}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "seawall.name" . }}-primary
  labels: {{- include "seawall.labels" . | nindent 4 }}
  {{- include "seawall.serviceSettings" .Values.proxy.service }}
  selector: {{- include "seawall.setSelector" (list . (include "seawall.sets" . | fromYamlArray | first)) | nindent 4 }}
  ports:
    {{- /* A number, so that pods which have opened this port by a line in `config` serve before they are replaced. */}}
    - {name: redis, port: 6379, targetPort: 6380}
{{- end }}
