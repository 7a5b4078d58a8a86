{{- if .Values.publisher.enabled }}
{{- $values := .Values.publisher }}
{{- $at := dict "root" . "part" "publisher" "values" $values }}
{{- $name := include "wcdn.part" $at }}
{{- $start := .Files.Get "files/publisher.sh" }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels:
    {{- include "wcdn.labels" $at | nindent 4 }}
    # Prometheus finds it as it finds our own.
    wcdn/nodes: "true"
spec:
  clusterIP: None
  selector:
    {{- include "wcdn.selector" $at | nindent 4 }}
  ports:
    - {name: publisher, port: 31415, targetPort: publisher}
    - {name: http-admin, port: 27182, targetPort: http-admin}
---
# There is one, and never two for a moment: they would lock each other's coins for a day. Its volume has money in it.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels:
    {{- include "wcdn.labels" $at | nindent 4 }}
spec:
  replicas: 1
  serviceName: {{ $name }}
  selector:
    matchLabels:
      {{- include "wcdn.selector" $at | nindent 6 }}
  template:
    metadata:
      {{- include "wcdn.pod.metadata" (merge (dict "config" $start) $at) | nindent 6 }}
    spec:
      {{- include "wcdn.pod.manners" $at | nindent 6 }}
      # Whatever it stores is paid for.
      terminationGracePeriodSeconds: 600
      containers:
        - name: publisher
          {{- $image := $values.image | default (printf "docker.io/mysten/walrus-service:%s" .Values.network) }}
          image: {{ include "wcdn.image.mirrored" (dict "root" . "image" $image) }}
          {{- if not $values.image }}
          # The tag moves with each Walrus release, and a node would keep the first version that it pulled.
          imagePullPolicy: Always
          {{- end }}
          {{- include "wcdn.container.manners" $at | nindent 10 }}
          command: [sh, /etc/walrus/publisher.sh]
          env:
            - name: PUBLISHER_NETWORK
              value: {{ .Values.network }}
            - name: PUBLISHER_HOME
              value: /var/lib/publisher
            - name: PUBLISHER_LISTEN
              value: {{ eq .Values.ipFamily "IPv6" | ternary "[::]" "0.0.0.0" | quote }}
            - name: PUBLISHER_JWT
              value: /run/secrets/publisher/jwt
            - name: PUBLISHER_MAX_BODY
              value: {{ include "wcdn.controlPlane.largestBlob" . | quote }}
            - name: PUBLISHER_CLIENTS
              value: {{ $values.payers.count | quote }}
            - name: PUBLISHER_BALANCE
              value: {{ $values.payers.balance | quote }}
            {{- with $values.fullNode }}
            - name: PUBLISHER_FULL_NODE
              value: {{ . }}
            {{- end }}
            {{- if $values.wallet.existingSecret }}
            - name: PUBLISHER_WALLET
              value: /run/secrets/wallet
            {{- end }}
          ports:
            - {name: publisher, containerPort: 31415}
            - {name: http-admin, containerPort: 27182}
          # The only signal that it knows.
          lifecycle:
            preStop: {exec: {command: [sh, -c, "kill -INT 1"]}}
          # It answers once there is money in its wallet, and somebody has to send that: a day.
          startupProbe:
            httpGet: {path: /status, port: publisher}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 8640
          livenessProbe:
            httpGet: {path: /status, port: publisher}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 30
          readinessProbe:
            httpGet: {path: /status, port: publisher}
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            {{- toYaml $values.resources | nindent 12 }}
          volumeMounts:
            - {name: start, mountPath: /etc/walrus, readOnly: true}
            - {name: wallet, mountPath: /var/lib/publisher}
            - {name: tmp, mountPath: /tmp}
            - {name: token, mountPath: /run/secrets/publisher, readOnly: true}
            {{- if $values.wallet.existingSecret }}
            - {name: given, mountPath: /run/secrets/wallet, readOnly: true}
            {{- end }}
      volumes:
        - name: start
          configMap: {name: {{ $name }}}
        - name: tmp
          emptyDir: {sizeLimit: 256Mi}
        - name: token
          secret: {secretName: {{ include "wcdn.publisher.token" . }}, defaultMode: 0440, items: [{key: jwt, path: jwt}]}
        {{- with $values.wallet.existingSecret }}
        - name: given
          secret: {secretName: {{ . }}, defaultMode: 0440}
        {{- end }}
  volumeClaimTemplates:
    - metadata: {name: wallet}
      spec:
        accessModes: [{{ $values.persistence.accessMode }}]
        {{- with $values.persistence.storageClass }}
        storageClassName: {{ . }}
        {{- end }}
        resources: {requests: {storage: {{ $values.persistence.size }}}}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels:
    {{- include "wcdn.labels" $at | nindent 4 }}
data:
  publisher.sh: |
    {{- $start | nindent 4 }}
{{- end }}
