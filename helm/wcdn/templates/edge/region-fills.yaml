{{- with (include "wcdn.edge.regionFills" . | fromJson).service }}
{{- $at := dict "root" $ "part" "edge" "values" $.Values.edge }}
# For the edges of other regions. The load balancer must pass TCP through, because edges use mutual TLS.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "wcdn.part" $at }}-fills
  labels:
    {{- include "wcdn.labels" $at | nindent 4 }}
  {{- with .annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .type }}
  {{- include "wcdn.families" $at }}
  {{- if ne .type "ClusterIP" }}
  externalTrafficPolicy: Local
  {{- end }}
  {{- if eq .type "LoadBalancer" }}
  {{- with .loadBalancerClass }}
  loadBalancerClass: {{ . }}
  {{- end }}
  {{- with .loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  {{- end }}
  selector:
    {{- include "wcdn.selector" $at | nindent 4 }}
  ports:
    - {name: tcp-fills, port: 4515, targetPort: tcp-fills}
{{- end }}
