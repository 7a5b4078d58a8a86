{{- /* One container runs all steps, because `helm test --logs` shows one container and fails if the pod was deleted. */}}
{{- $at := dict "root" . "part" "test" "values" dict }}
{{- $plane := .Values.controlPlane }}
{{- $env := dict
      "EDGE" (printf "http://%s:%v" (include "wcdn.host" (dict "root" . "part" "edge")) .Values.edge.service.ports.http)
      "EDGE_NODES" (include "wcdn.host" (dict "root" . "part" "edge-nodes"))
      "ADMIN_PORT" "4511"
      "BLOB" .Values.test.blob
      "RETRY_FOR" "45" }}
{{- if dig "proxy" "protocol" false .Values.edge.config }}{{ $_ := set $env "PROXY" "yes" }}{{ end }}
{{- with dig "content" "only" "" .Values.edge.config }}{{ $_ := set $env "ONLY" . }}{{ end }}
{{- if $plane.enabled }}
{{- $_ := set $env "API" (printf "%s://%s:4500/api/v1" ($plane.tls.enabled | ternary "https" "http") (include "wcdn.controlPlane.host" .)) }}
{{- $_ := set $env "API_KEY" "/run/secrets/wcdn/api.key" }}
{{- if $plane.tls.enabled }}{{ $_ := set $env "API_CA" "/run/secrets/control-plane/ca.crt" }}{{ end }}
{{- if .Values.publisher.enabled }}{{ $_ := set $env "VAULT" "helm-test-$(POD_UID)" }}{{ end }}
{{- end }}
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "wcdn.part" $at }}
  labels:
    {{- include "wcdn.pod.labels" $at | nindent 4 }}
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  restartPolicy: Never
  {{- include "wcdn.pod.manners" $at | nindent 2 }}
  containers:
    - name: test
      image: {{ include "wcdn.image.mirrored" (dict "root" . "image" .Values.test.image) }}
      {{- /* Kubernetes expands $(NAME) in arguments, and turns $$ into $. */}}
      command: [sh, -c, {{ .Files.Get "files/test.sh" | replace "$" "$$" | toJson }}]
      {{- include "wcdn.container.manners" $at | nindent 6 }}
      {{- include "wcdn.hook.resources" $at | nindent 6 }}
      env:
        - name: POD_UID
          valueFrom: {fieldRef: {fieldPath: metadata.uid}}
        {{- range $name, $value := $env }}
        - {name: {{ $name }}, value: {{ quote $value }}}
        {{- end }}
  {{- if $plane.enabled }}
      volumeMounts:
        - {name: keys, mountPath: /run/secrets/wcdn, readOnly: true}
        {{- if $plane.tls.enabled }}
        - {name: control-plane, mountPath: /run/secrets/control-plane, readOnly: true}
        {{- end }}
  volumes:
    - name: keys
      secret: {secretName: {{ include "wcdn.keys" . }}, defaultMode: 0440, items: [{key: api.key, path: api.key}]}
    {{- if $plane.tls.enabled }}
    - name: control-plane
      secret: {secretName: {{ include "wcdn.controlPlane.certificate" . }}, defaultMode: 0440, items: [{key: ca.crt, path: ca.crt}]}
    {{- end }}
  {{- end }}
