{{- /* How many pods may be taken at once where there are several. */}}
{{- $edge := .Values.edge }}
{{- $edges := $edge.autoscaling.enabled | ternary $edge.autoscaling.minReplicas $edge.replicas }}
{{- $counts := dict "edge" (eq $edge.kind "DaemonSet" | ternary 0 $edges) }}
{{- if .Values.controlPlane.enabled }}{{ $_ := set $counts "control-plane" .Values.controlPlane.replicas }}{{ end }}
{{- if include "wcdn.valkey.isHere" . }}{{ $_ := set $counts "valkey" .Values.valkey.replicas }}{{ end }}
{{- if .Values.scanner.enabled }}{{ $_ := set $counts "scanner" .Values.scanner.replicas }}{{ end }}
{{- range $part, $count := $counts }}
{{- $budget := (get $.Values (eq $part "control-plane" | ternary "controlPlane" $part)).podDisruptionBudget | default dict }}
{{- $limit := pick $budget "minAvailable" "maxUnavailable" }}
{{- if dig "enabled" (or (gt (int $count) 1) $limit) $budget }}
{{- $at := dict "root" $ "part" $part }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "wcdn.part" $at }}
  labels:
    {{- include "wcdn.labels" $at | nindent 4 }}
spec:
  {{- $limit | default (dict "maxUnavailable" 1) | toYaml | nindent 2 }}
  # One that does not get ready must not keep a machine from being emptied.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "wcdn.selector" $at | nindent 6 }}
{{- end }}
{{- end }}
