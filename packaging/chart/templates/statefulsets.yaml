{{- range include "seawall.sets" . | fromYamlArray }}
{{- $isServer := eq .component "server" }}
{{- $pod := include "seawall.pod" (list $ .) }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .name }}
  labels: {{- include "seawall.labels" $ | nindent 4 }}
  # For the checks of the next upgrade.
  annotations:
    checksum/pod: {{ sha256sum $pod }}
    seawall/tls: {{ include "seawall.tlsSecret" $ | empty | not | quote }}
spec:
  replicas: {{ .count }}
  serviceName: {{ include "seawall.name" $ }}-pods
  # No pod is ready before others run. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "seawall.setSelector" (list $ .) | nindent 6 }}
  template: {{- $pod | nindent 4 }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $.Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ ternary $.Values.storage.size $.Values.storage.sentinelSize $isServer }}
{{- end }}
