{{- /*
Deletes the pod of `helm test` on uninstall, which Helm does not do. This Job starts no pod, so it needs no image and completes at
once. Its selector makes it adopt the test pod, and Kubernetes deletes that pod when Helm deletes the Job.
*/}}
{{- $at := dict "root" . "part" "test" "values" dict }}
{{- $template := include "wcdn.test.cleanupPod" $at }}
apiVersion: batch/v1
kind: Job
metadata:
  # The pod template is immutable, so `kubectl apply` needs a new name whenever it changes.
  name: {{ include "wcdn.part" $at }}-cleanup-{{ sha256sum $template | trunc 8 }}
  labels:
    {{- include "wcdn.labels" $at | nindent 4 }}
  annotations:
    helm.sh/hook: post-delete
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded,hook-failed
spec:
  completions: 0
  ttlSecondsAfterFinished: 3600
  manualSelector: true
  selector:
    matchLabels:
      {{- include "wcdn.selector" $at | nindent 6 }}
  template:
    {{- $template | nindent 4 }}

{{- define "wcdn.test.cleanupPod" -}}
metadata:
  labels:
    {{- include "wcdn.pod.labels" . | nindent 4 }}
spec:
  restartPolicy: Never
  {{- include "wcdn.pod.manners" . | nindent 2 }}
  containers:
    - name: unused
      image: {{ include "wcdn.image.mirrored" (dict "root" .root "image" .root.Values.test.image) }}
      {{- include "wcdn.container.manners" . | nindent 6 }}
      {{- include "wcdn.hook.resources" . | nindent 6 }}
{{- end }}
