{{/* What an upgrade must know of what is there. Without a cluster nothing is. */}}

{{/* Bytes of a quantity, exactly: Kubernetes hands 1000M back as 1G, 1.5Gi as 1536Mi, and 0.1Gi in thousandths. */}}
{{- define "wcdn.bytes" -}}
{{- $text := kindIs "string" . | ternary . (printf "%.0f" (float64 .)) -}}
{{- $unit := regexFind "[a-zA-Z]*$" $text -}}
{{- $each := dict "m" 0.001 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 -}}
{{- mulf (trimSuffix $unit $text | float64) (get $each $unit | default 1) | ceil | int64 -}}
{{- end }}

{{/* The fields of an object that Helm has applied on the server, as JSON; nothing where it sends patches, as Helm 3 does. */}}
{{- define "wcdn.applied" -}}
{{- range dig "metadata" "managedFields" list . -}}
{{- if and (hasPrefix "helm" .manager) (eq .operation "Apply") }}{{ toJson .fieldsV1 }}{{ end -}}
{{- end -}}
{{- end }}

{{/*
How many edges there are, if they got their autoscaler by an upgrade. A manifest that names no number any more makes it 1, so
it goes on to name the one that is there: for good where Helm sends patches, else until the autoscaler has changed it.
*/}}
{{- define "wcdn.edge.inherited" -}}
{{- if .Values.edge.autoscaling.enabled -}}
{{- $name := include "wcdn.part" (dict "root" . "part" "edge") -}}
{{- $autoscaler := lookup "autoscaling/v2" "HorizontalPodAutoscaler" .Release.Namespace $name -}}
{{- with lookup "apps/v1" $.Values.edge.kind $.Release.Namespace $name -}}
{{- $isNamed := or (not $autoscaler) (dig "metadata" "annotations" "wcdn/replicas" "" .) -}}
{{- with include "wcdn.applied" . }}{{ $isNamed = hasKey (fromJson . | dig "f:spec" dict) "f:replicas" }}{{ end -}}
{{- if $isNamed }}{{ .spec.replicas }}{{ end -}}
{{- else -}}
{{- /* The workload is made anew, and takes over the pods of the old one. */ -}}
{{- with $autoscaler }}{{ max .spec.minReplicas (dig "status" "currentReplicas" 0 .) }}{{ end -}}
{{- end -}}
{{- end -}}
{{- end }}
