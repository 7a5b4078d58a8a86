{{- if .Values.controlPlane.enabled }}
{{- $values := .Values.controlPlane }}
{{- $at := dict "root" . "part" "control-plane" "values" $values "port" 4501 "admin" 4600 }}
{{- $name := include "wcdn.part" $at }}
{{- $s3 := include "wcdn.controlPlane.s3" . | fromJson }}
{{- $spoolClaim := include "wcdn.controlPlane.spoolClaim" . }}
{{- $masterKeys := include "wcdn.masterKey.secrets" . | fromJson }}
{{- $backup := include "wcdn.backup" . | fromJson }}
{{- $hasTmp := contains "\"mountPath\":\"/tmp\"" (toJson $values.extraVolumeMounts) }}
# Their names stay, by which nodes and receipts know them. What they write is in a claim of its own, or in PostgreSQL.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels:
    {{- include "wcdn.labels" $at | nindent 4 }}
spec:
  replicas: {{ $values.replicas }}
  serviceName: {{ $name }}-nodes
  podManagementPolicy: Parallel
  {{- with $values.updateStrategy }}
  updateStrategy: {{ toJson . }}
  {{- end }}
  selector:
    matchLabels:
      {{- include "wcdn.selector" $at | nindent 6 }}
  template:
    metadata:
      {{- include "wcdn.pod.metadata" (merge (dict "config" (include "wcdn.controlPlane.config" .)) $at) | nindent 6 }}
    spec:
      {{- include "wcdn.pod.manners" $at | nindent 6 }}
      # A drain takes 15 s at most.
      terminationGracePeriodSeconds: 25
      {{- with $values.extraInitContainers }}
      initContainers:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: control-plane
          image: {{ include "wcdn.image" (dict "root" . "name" "wcdn-control-plane") }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          {{- include "wcdn.container.manners" $at | nindent 10 }}
          env:
            {{- include "wcdn.container.identity" $at | nindent 12 }}
            - name: WCDN_GOSSIP__NODE
              value: "{{ .Values.region }}-control-plane-$(POD_INDEX)"
            {{- if $values.tls.enabled }}
            # For the command line, wcdn, which lies beside it.
            - name: WCDN_ENDPOINT
              value: https://localhost:4501
            - name: WCDN_CA_FILE
              value: /run/secrets/tls/ca.crt
            {{- end }}
            {{- with $values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- with $values.extraEnvFrom }}
          envFrom:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          ports:
            - {name: http, containerPort: 4500}
            - {name: grpc, containerPort: 4501}
            - {name: udp-gossip, containerPort: 4501, protocol: UDP}
            - {name: http-admin, containerPort: 4600}
            {{- if $s3.enabled }}
            - {name: http-s3, containerPort: 4550}
            {{- end }}
          {{- if $values.maintenance }}
          args: [idle]
          {{- else }}
          {{- include "wcdn.container.probes" (dict "delay" 5) | nindent 10 }}
          {{- end }}
          resources:
            {{- toYaml $values.resources | nindent 12 }}
          volumeMounts:
            - {name: config, mountPath: /etc/wcdn, readOnly: true}
            - {name: state, mountPath: /var/lib/wcdn}
            {{- if not $hasTmp }}
            - {name: tmp, mountPath: /tmp}
            {{- end }}
            - {name: keys, mountPath: /run/secrets/wcdn, readOnly: true}
            {{- range $volume, $_ := $masterKeys }}
            - {name: {{ $volume }}, mountPath: /run/secrets/{{ $volume }}, readOnly: true}
            {{- end }}
            {{- if $values.tls.enabled }}
            - {name: tls, mountPath: /run/secrets/tls, readOnly: true}
            {{- end }}
            {{- if $values.postgres.existingSecret }}
            - {name: postgres, mountPath: /run/secrets/postgres, readOnly: true}
            {{- end }}
            {{- if .Values.publisher.enabled }}
            - {name: publisher, mountPath: /run/secrets/publisher, readOnly: true}
            {{- end }}
            {{- if and $s3.enabled $s3.existingSecret }}
            - {name: s3-key, mountPath: /run/secrets/s3, readOnly: true}
            {{- end }}
            {{- if $spoolClaim }}
            - {name: upload-spool, mountPath: /var/spool/wcdn}
            {{- end }}
            {{- if $backup.existingSecret }}
            - {name: backup-credentials, mountPath: /run/secrets/backup, readOnly: true}
            {{- end }}
            {{- if $backup.existingClaim }}
            - {name: backup-destination, mountPath: {{ clean $backup.destination | quote }}}
            {{- end }}
            {{- with $values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
        {{- with $values.extraContainers }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      volumes:
        - name: config
          configMap: {name: {{ $name }}}
        {{- if not $hasTmp }}
        # Uploads lie there while their ids are computed, with half as much again: four that are whole, four that arrive.
        {{- /* With PostgreSQL, catalog segments pass through it too. A pod that exceeds the limit is evicted. */}}
        {{- $catalog := and $backup $values.postgres.url | empty | ternary 0 4096 }}
        {{- $largestBlob := include "wcdn.controlPlane.largestBlob" . | int64 }}
        {{- /* If the spool is a table, the renewal reserve is here: a tenth of the spool, or one larger blob. */}}
        {{- $reserve := 0 }}
        {{- if and $values.postgres.url (not $spoolClaim) }}
        {{- $maxSpool := include "wcdn.mebibytes" (dig "uploads" "max_spool" "10 GiB" $values.config) | int64 }}
        {{- $reserve = max $largestBlob (div $maxSpool 10) }}
        {{- end }}
        - name: tmp
          emptyDir: {sizeLimit: {{ add 256 $catalog $reserve (mul 12 $largestBlob) }}Mi}
        {{- end }}
        - name: state
          {{- if $values.postgres.url }}
          emptyDir: {}
          {{- else }}
          persistentVolumeClaim: {claimName: {{ $values.persistence.existingClaim | default $name }}}
          {{- end }}
        - name: keys
          secret:
            secretName: {{ include "wcdn.keys" . }}
            defaultMode: 0440
            items:
              {{- range $key := list "cluster.key" "signing.key" "api.key" }}
              - {key: {{ $key }}, path: {{ $key }}}
              {{- end }}
        {{- /* Optional, because a control plane without its master key still serves unencrypted files. */}}
        {{- range $volume, $secret := $masterKeys }}
        - name: {{ $volume }}
          secret: {secretName: {{ $secret }}, optional: true, defaultMode: 0440, items: [{key: master.key, path: master.key}]}
        {{- end }}
        {{- if $values.tls.enabled }}
        - name: tls
          secret:
            secretName: {{ include "wcdn.controlPlane.certificate" . }}
            defaultMode: 0440
            items:
              {{- range $key := list "tls.crt" "tls.key" "ca.crt" }}
              - {key: {{ $key }}, path: {{ $key }}}
              {{- end }}
        {{- end }}
        {{- with $values.postgres.existingSecret }}
        - name: postgres
          secret: {secretName: {{ . }}, defaultMode: 0440}
        {{- end }}
        {{- if .Values.publisher.enabled }}
        - name: publisher
          secret: {secretName: {{ include "wcdn.publisher.token" . }}, defaultMode: 0440, items: [{key: jwt, path: jwt}]}
        {{- end }}
        {{- if and $s3.enabled $s3.existingSecret }}
        - name: s3-key
          secret: {secretName: {{ $s3.existingSecret }}, defaultMode: 0440, items: [{key: s3.key, path: s3.key}]}
        {{- end }}
        {{- with $spoolClaim }}
        - name: upload-spool
          persistentVolumeClaim: {claimName: {{ . }}}
        {{- end }}
        {{- /* Optional, because missing credentials must stop only the backups. */}}
        {{- with $backup.existingSecret }}
        - name: backup-credentials
          secret: {secretName: {{ . }}, optional: true, defaultMode: 0440}
        {{- end }}
        {{- with $backup.existingClaim }}
        - name: backup-destination
          persistentVolumeClaim: {claimName: {{ . }}}
        {{- end }}
        {{- with $values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- end }}
