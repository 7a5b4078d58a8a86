{{- $values := .Values.edge }}
{{- $at := dict "root" . "part" "edge" "values" $values "port" 4519 "admin" 4511 }}
{{- $name := include "wcdn.part" $at }}
{{- $kind := $values.kind }}
{{- $hasTmp := contains "\"mountPath\":\"/tmp\"" (toJson $values.extraVolumeMounts) }}
{{- $ports := dict "http" 4510 "http-admin" 4511 "tcp-peer" 4513 }}
{{- if include "wcdn.edge.tls" . }}{{ $_ := set $ports "https" 4543 }}{{ end }}
{{- if include "wcdn.edge.regionFills" . | fromJson }}{{ $_ := set $ports "tcp-fills" 4515 }}{{ end }}
{{- $id := get (dict "StatefulSet" "$(POD_INDEX)" "DaemonSet" "$(MACHINE)" "Deployment" "$(POD_NAME)") $kind }}
{{- $disk := include "wcdn.edge.diskCache" . | fromJson }}
{{- $inherited := include "wcdn.edge.inherited" . }}
apiVersion: apps/v1
kind: {{ $kind }}
metadata:
  name: {{ $name }}
  labels:
    {{- include "wcdn.labels" $at | nindent 4 }}
  {{- if $inherited }}
  annotations:
    wcdn/replicas: inherited
  {{- end }}
spec:
  {{- if $inherited }}
  replicas: {{ $inherited }}
  {{- else if not (or $values.autoscaling.enabled (eq $kind "DaemonSet")) }}
  replicas: {{ $values.replicas }}
  {{- end }}
  {{- if eq $kind "StatefulSet" }}
  serviceName: {{ $name }}-nodes
  podManagementPolicy: Parallel
  {{- end }}
  {{- with $values.updateStrategy }}
  {{ eq $kind "Deployment" | ternary "strategy" "updateStrategy" }}: {{ toJson . }}
  {{- end }}
  # A node that was just replaced has an empty cache, and balancers learn as late that it is there as that it goes. The next
  # one waits for both.
  minReadySeconds: {{ max 10 $values.drain.delay }}
  selector:
    matchLabels:
      {{- include "wcdn.selector" $at | nindent 6 }}
  template:
    metadata:
      {{- include "wcdn.pod.metadata" (merge (dict "config" (include "wcdn.edge.config" .)) $at) | nindent 6 }}
    spec:
      {{- include "wcdn.pod.manners" $at | nindent 6 }}
      # From SIGTERM on /readyz says "draining"; viewers are taken for the delay, and served to their end for the timeout.
      terminationGracePeriodSeconds: {{ add $values.drain.delay $values.drain.timeout 10 }}
      {{- with $values.extraInitContainers }}
      initContainers:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: edge
          image: {{ include "wcdn.image" (dict "root" . "name" "wcdn-node") }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          {{- include "wcdn.container.manners" $at | nindent 10 }}
          env:
            {{- include "wcdn.container.identity" $at | nindent 12 }}
            - name: WCDN_NODE__ID
              value: {{ printf "%s-%s" .Values.region $id | quote }}
            - name: WCDN_PEER__ADVERTISE
              value: {{ eq .Values.ipFamily "IPv6" | ternary "[$(POD_IP)]:4513" "$(POD_IP):4513" | quote }}
            {{- /* A variable, because older images reject unknown configuration keys. extraEnv may override it. */}}
            {{- if not (contains "\"WCDN_READY_REQUIRES_STATE\"" (toJson $values.extraEnv)) }}
            - name: WCDN_READY_REQUIRES_STATE
              value: "true"
            {{- end }}
            - name: ISSUER_KEY
              valueFrom: {secretKeyRef: {name: {{ include "wcdn.keys" . }}, key: issuer.key}}
            - name: WCDN_GOSSIP__ISSUER_KEYS
              value: '["$(ISSUER_KEY)"]'
            {{- with $values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- with $values.extraEnvFrom }}
          envFrom:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          ports:
            {{- range $port, $number := $ports }}
            - {name: {{ $port }}, containerPort: {{ $number }}}
            {{- end }}
            - {name: udp-gossip, containerPort: 4519, protocol: UDP}
          {{- include "wcdn.container.probes" (dict "delay" $values.drain.delay) | nindent 10 }}
          resources:
            {{- toYaml $values.resources | nindent 12 }}
          volumeMounts:
            - {name: config, mountPath: /etc/wcdn, readOnly: true}
            - {name: state, mountPath: /var/lib/wcdn}
            {{- if $disk }}
            - {name: disk-cache, mountPath: /var/cache/wcdn}
            {{- end }}
            {{- if not $hasTmp }}
            - {name: tmp, mountPath: /tmp}
            {{- end }}
            - {name: keys, mountPath: /run/secrets/wcdn, readOnly: true}
            {{- if include "wcdn.controlPlane.isEncrypted" . }}
            - {name: control-plane, mountPath: /run/secrets/control-plane, readOnly: true}
            {{- end }}
            {{- if or $values.tls.existingSecret $values.tls.issuer }}
            - {name: tls, mountPath: /run/secrets/tls, readOnly: true}
            {{- end }}
            {{- if $values.tls.sitesSecret }}
            - {name: sites-tls, mountPath: /run/secrets/sites-tls, readOnly: true}
            {{- end }}
            {{- if .Values.redis.existingSecret }}
            - {name: redis, mountPath: /run/secrets/redis, readOnly: true}
            {{- end }}
            {{- with $values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
        {{- with $values.extraContainers }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      # The programs refuse secrets that every user may read, so their files are for the group alone.
      volumes:
        - name: config
          configMap: {name: {{ $name }}}
        {{- if not $hasTmp }}
        - name: tmp
          emptyDir: {sizeLimit: 256Mi}
        {{- end }}
        - name: keys
          secret: {secretName: {{ include "wcdn.keys" . }}, defaultMode: 0440, items: [{key: cluster.key, path: cluster.key}]}
        {{- if include "wcdn.controlPlane.isEncrypted" . }}
        - name: control-plane
          secret: {secretName: {{ include "wcdn.controlPlane.certificate" . }}, defaultMode: 0440, items: [{key: ca.crt, path: ca.crt}]}
        {{- end }}
        {{- if or $values.tls.existingSecret $values.tls.issuer }}
        - name: tls
          secret: {secretName: {{ $values.tls.existingSecret | default (printf "%s-tls" $name) }}, defaultMode: 0440}
        {{- end }}
        {{- with $values.tls.sitesSecret }}
        - name: sites-tls
          secret: {secretName: {{ . }}, defaultMode: 0440}
        {{- end }}
        {{- with .Values.redis.existingSecret }}
        - name: redis
          secret: {secretName: {{ . }}, defaultMode: 0440}
        {{- end }}
        {{- $isKept := and (eq $kind "StatefulSet") $values.persistence.enabled }}
        {{- if not $isKept }}
        - name: state
          emptyDir: {}
        {{- end }}
        {{- $claimsDisk := and $disk (eq $kind "StatefulSet") }}
        {{- if $disk.hostPath }}
        - name: disk-cache
          hostPath: {path: {{ quote $disk.hostPath }}, type: Directory}
        {{- else if and $disk (not $claimsDisk) }}
        - name: disk-cache
          ephemeral:
            volumeClaimTemplate:
              spec:
                {{- include "wcdn.edge.diskCache.claim" $disk | nindent 16 }}
        {{- end }}
        {{- with $values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  {{- if or $isKept $claimsDisk }}
  volumeClaimTemplates:
  {{- end }}
  {{- if $isKept }}
    - metadata: {name: state}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $values.persistence.storageClass }}
        storageClassName: {{ . }}
        {{- end }}
        resources: {requests: {storage: {{ $values.persistence.size }}}}
  {{- end }}
  {{- if $claimsDisk }}
    - metadata: {name: disk-cache}
      spec:
        {{- include "wcdn.edge.diskCache.claim" $disk | nindent 8 }}
  {{- end }}
