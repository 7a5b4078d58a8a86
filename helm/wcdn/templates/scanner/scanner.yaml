{{- if .Values.scanner.enabled }}
{{- $values := .Values.scanner }}
{{- $at := dict "root" . "part" "scanner" "values" $values }}
{{- $name := include "wcdn.part" $at }}
{{- $start := .Files.Get "files/scanner.sh" }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels:
    {{- include "wcdn.labels" $at | nindent 4 }}
spec:
  clusterIP: None
  selector:
    {{- include "wcdn.selector" $at | nindent 4 }}
  ports:
    - {name: scanner, port: 3310, targetPort: scanner}
---
# Its volume keeps the signatures: whoever fetches all of them at each start is soon refused.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels:
    {{- include "wcdn.labels" $at | nindent 4 }}
spec:
  replicas: {{ $values.replicas }}
  serviceName: {{ $name }}
  selector:
    matchLabels:
      {{- include "wcdn.selector" $at | nindent 6 }}
  template:
    metadata:
      {{- include "wcdn.pod.metadata" (merge (dict "config" $start) $at) | nindent 6 }}
    spec:
      {{- include "wcdn.pod.manners" $at | nindent 6 }}
      containers:
        - name: scanner
          image: {{ include "wcdn.image.mirrored" (dict "root" . "image" $values.image) }}
          {{- include "wcdn.container.manners" $at | nindent 10 }}
          command: [sh, /etc/scanner/scanner.sh]
          env:
            - name: SCANNER_MAX_FILE
              value: {{ include "wcdn.controlPlane.largestFile" . | quote }}
          ports:
            - {name: scanner, containerPort: 3310}
          # The first start fetches all signatures.
          startupProbe:
            tcpSocket: {port: scanner}
            periodSeconds: 10
            failureThreshold: 90
          livenessProbe:
            tcpSocket: {port: scanner}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            tcpSocket: {port: scanner}
            periodSeconds: 5
            timeoutSeconds: 2
          resources:
            {{- toYaml $values.resources | nindent 12 }}
          volumeMounts:
            - {name: start, mountPath: /etc/scanner, readOnly: true}
            - {name: signatures, mountPath: /var/lib/clamav}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: start
          configMap: {name: {{ $name }}}
        - name: tmp
          emptyDir: {sizeLimit: 256Mi}
  volumeClaimTemplates:
    - metadata: {name: signatures}
      spec:
        accessModes: [ReadWriteOnce]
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
  scanner.sh: |
    {{- $start | nindent 4 }}
{{- end }}
