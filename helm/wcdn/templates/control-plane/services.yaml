{{- if .Values.controlPlane.enabled }}
{{- $at := dict "root" . "part" "control-plane" "values" .Values.controlPlane }}
{{- $name := include "wcdn.part" $at }}
# For operators and programs: any control plane that is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels:
    {{- include "wcdn.labels" $at | nindent 4 }}
spec:
  {{- include "wcdn.families" $at }}
  selector:
    {{- include "wcdn.selector" $at | nindent 4 }}
  ports:
    - {name: http, port: 4500, targetPort: http}
    - {name: grpc, port: 4501, targetPort: grpc}
    {{- if (include "wcdn.controlPlane.s3" . | fromJson).enabled }}
    - {name: http-s3, port: 4550, targetPort: http-s3}
    {{- end }}
---
# For edges, which have a session with each of them.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  labels:
    {{- include "wcdn.labels" $at | nindent 4 }}
    wcdn/nodes: "true"
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "wcdn.selector" $at | nindent 4 }}
  ports:
    - {name: grpc, port: 4501, targetPort: grpc}
    - {name: udp-gossip, port: 4501, targetPort: udp-gossip, protocol: UDP}
    - {name: http-admin, port: 4600, targetPort: http-admin}
{{- $ports := list (dict "name" "grpc" "port" 4501 "protocol" "TCP") (dict "name" "udp-gossip" "port" 4501 "protocol" "UDP") }}
{{- include "wcdn.external" (merge (dict "ports" $ports) $at) }}
{{- end }}
