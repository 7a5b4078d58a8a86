{{- /*
Deletes the pod of `helm test` on uninstall, which Helm does not do. This Job starts no pod, so it needs no image and completes at
once. Its selector makes it adopt the test pod, and Kubernetes deletes that pod when Helm deletes the Job.
*/}}
{{- $at := dict "root" . "part" "test" "values" dict }}
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ include "wcdn.part" $at }}-cleanup
  labels:
    {{- include "wcdn.labels" $at | nindent 4 }}
  annotations:
    helm.sh/hook: post-delete
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded,hook-failed
spec:
  completions: 0
  manualSelector: true
  selector:
    matchLabels:
      {{- include "wcdn.selector" $at | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "wcdn.pod.labels" $at | nindent 8 }}
    spec:
      restartPolicy: Never
      {{- include "wcdn.pod.manners" $at | nindent 6 }}
      containers:
        - name: unused
          image: {{ include "wcdn.image.mirrored" (dict "root" . "image" .Values.test.image) }}
          {{- include "wcdn.container.manners" $at | nindent 10 }}
          {{- include "wcdn.hook.resources" . | nindent 10 }}
