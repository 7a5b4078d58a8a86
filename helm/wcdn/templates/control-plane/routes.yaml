{{- $values := .Values.controlPlane }}
{{- $s3 := include "wcdn.controlPlane.s3" . | fromJson }}
{{- $s3Hosts := and $s3.enabled $s3.hosts | default list }}
{{- if and $values.enabled $values.ingress.enabled }}
{{- /* Uploads are as large as they are, take their time, and go on where they broke off: not in the controller. */}}
{{- $annotations := dict
      "nginx.ingress.kubernetes.io/proxy-body-size" "0"
      "nginx.ingress.kubernetes.io/proxy-request-buffering" "off"
      "nginx.ingress.kubernetes.io/proxy-read-timeout" "600"
      "nginx.ingress.kubernetes.io/proxy-send-timeout" "600" }}
{{- if $values.tls.enabled }}
{{- $_ := set $annotations "nginx.ingress.kubernetes.io/backend-protocol" "HTTPS" }}
{{- end }}
{{ include "wcdn.ingress" (dict "root" . "part" "control-plane" "values" $values "annotations" $annotations "s3Hosts" $s3Hosts) }}
{{- end }}
{{- if and $values.enabled $values.gateway.enabled }}
{{- $at := dict "root" . "part" "control-plane" "values" $values }}
# REST and the dashboard.
{{ include "wcdn.route" (merge (dict "kind" "HTTPRoute" "hostnames" $values.gateway.hostnames "port" 4500) $at) }}
{{- with $s3Hosts }}
---
{{ include "wcdn.route" (merge (dict "kind" "HTTPRoute" "suffix" "-s3" "hostnames" . "port" 4550) $at) }}
{{- end }}
{{- with $values.gateway.grpcHostnames }}
---
{{ include "wcdn.route" (merge (dict "kind" "GRPCRoute" "hostnames" . "port" 4501) $at) }}
{{- end }}
{{- end }}
