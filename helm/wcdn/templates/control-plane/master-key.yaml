{{- /*
The master key of server-side encryption. It is a hook, so no release owns it, and it outlasts rollbacks and `helm uninstall`.
Replacing it would lose every encrypted file, so it is rendered only if the cluster confirms that it does not exist.
*/}}
{{- if include "wcdn.masterKey.isGenerated" . }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ include "wcdn.masterKey.defaultName" . }}
  labels:
    {{- include "wcdn.labels" (dict "root" . "part" "keys") | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/hook-weight: "-10"
immutable: true
data:
  master.key: {{ randBytes 32 | b64dec | printf "%x" | b64enc }}
{{- end }}
