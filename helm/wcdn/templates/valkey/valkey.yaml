{{- if include "wcdn.valkey.isHere" . }}
{{- $values := .Values.valkey }}
{{- $at := dict "root" . "part" "valkey" "values" $values }}
{{- $name := include "wcdn.part" $at }}
{{- $isCluster := gt (int $values.replicas) 1 }}
{{- $start := tpl (.Files.Get "files/valkey-cluster.sh") . }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels:
    {{- include "wcdn.labels" $at | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "wcdn.selector" $at | nindent 4 }}
  ports:
    - {name: tcp-redis, port: 6379, targetPort: tcp-redis}
---
# It is a cache: what it forgets is fetched again, so nothing is on a disk. Nobody but the edges reaches it, and they believe
# only what is tagged by the cluster's key.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels:
    {{- include "wcdn.labels" $at | nindent 4 }}
spec:
  replicas: {{ $values.replicas }}
  serviceName: {{ $name }}
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- include "wcdn.selector" $at | nindent 6 }}
  template:
    metadata:
      {{- include "wcdn.pod.metadata" (merge (dict "config" ($isCluster | ternary $start "")) $at) | nindent 6 }}
    spec:
      {{- include "wcdn.pod.manners" $at | nindent 6 }}
      containers:
        - name: valkey
          image: {{ include "wcdn.image.mirrored" (dict "root" . "image" $values.image) }}
          {{- include "wcdn.container.manners" $at | nindent 10 }}
          {{- if $isCluster }}
          command: [sh, /etc/valkey/start.sh]
          {{- else }}
          command: [valkey-server]
          {{- end }}
          args:
            - --maxmemory
            - {{ printf "%dmb" (div (mul 3 (include "wcdn.mebibytes" $values.resources.limits.memory | int64)) 4) }}
            - --maxmemory-policy
            - allkeys-lfu
            - --save
            - ""
            - --appendonly
            - "no"
            - --protected-mode
            - "no"
            - --dir
            - /data
          {{- if $isCluster }}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_IP
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
          {{- end }}
          ports:
            - {name: tcp-redis, containerPort: 6379}
          livenessProbe:
            exec: {command: [valkey-cli, ping]}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            exec: {command: [valkey-cli, ping]}
            periodSeconds: 5
            timeoutSeconds: 2
          resources:
            {{- toYaml $values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /data}
            {{- if $isCluster }}
            - {name: start, mountPath: /etc/valkey, readOnly: true}
            {{- end }}
      volumes:
        - name: data
          emptyDir: {}
        {{- if $isCluster }}
        - name: start
          configMap: {name: {{ $name }}}
        {{- end }}
{{- if $isCluster }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels:
    {{- include "wcdn.labels" $at | nindent 4 }}
data:
  start.sh: |
    {{- $start | nindent 4 }}
{{- end }}
{{- end }}
