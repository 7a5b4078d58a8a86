{{- $values := .Values.controlPlane }}
{{- if and $values.enabled (not $values.postgres.url) (not $values.persistence.existingClaim) }}
{{- $at := dict "root" . "part" "control-plane" }}
{{- /* One that has grown cannot shrink, and outlasts the release whose values said so. */}}
{{- $size := $values.persistence.size }}
{{- with lookup "v1" "PersistentVolumeClaim" .Release.Namespace (include "wcdn.part" $at) }}
{{- $wanted := include "wcdn.bytes" $size | int64 }}
{{- $asked := .spec.resources.requests.storage }}
{{- $has := include "wcdn.bytes" (dig "status" "capacity" "storage" "0" .) | int64 }}
{{- if and (lt $wanted (include "wcdn.bytes" $asked | int64)) (le $wanted $has) }}{{ $size = $asked }}{{ end }}
{{- end }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ include "wcdn.part" $at }}
  labels:
    {{- include "wcdn.labels" $at | nindent 4 }}
  annotations:
    # What is withheld stands in it, and who did what.
    helm.sh/resource-policy: keep
spec:
  accessModes: [ReadWriteOnce]
  {{- with $values.persistence.storageClass }}
  storageClassName: {{ . }}
  {{- end }}
  resources: {requests: {storage: {{ $size }}}}
{{- end }}
