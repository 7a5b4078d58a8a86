{{- $at := dict "root" . "part" "edge" "values" .Values.edge }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "wcdn.part" $at }}
  labels:
    {{- include "wcdn.labels" $at | nindent 4 }}
  {{- if include "wcdn.isWarmInstall" . }}
  annotations:
    wcdn/warm-install: "true"
  {{- end }}
data:
  {{- include "wcdn.configs" (merge (dict "table" (include "wcdn.edge.config" . | fromJson)) $at) | trim | nindent 2 }}
