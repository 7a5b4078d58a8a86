#!/bin/sh
# Runs one node of a self-assembling Valkey cluster. The node ID and slots derive from the pod's ordinal, so a
# replacement pod keeps its identity. Each node contacts its peers whenever the cluster is incomplete.
set -eu
{{- $part := include "wcdn.part" (dict "root" . "part" "valkey") }}
nodes={{ .Values.valkey.replicas }}
ordinal=${POD_NAME##*-}

first_slot=$((16384 * ordinal / nodes))
last_slot=$((16384 * (ordinal + 1) / nodes - 1))
cat >/data/nodes.conf <<END
$(printf '%040x' $((ordinal + 1))) :0@0 myself,master - 0 0 $((ordinal + 1)) connected $first_slot-$last_slot
vars currentEpoch $nodes lastVoteEpoch 0
END

meet_peers() {
  while sleep 2; do
    valkey-cli cluster info | grep -q "^cluster_size:$nodes" && valkey-cli cluster info | grep -q '^cluster_state:ok' && continue
    peer=0
    while [ "$peer" -lt "$nodes" ]; do
      address=$(getent hosts "{{ $part }}-$peer.{{ $part }}.{{ .Release.Namespace }}.svc" | cut -d ' ' -f 1)
      [ "$peer" = "$ordinal" ] || [ -z "$address" ] || valkey-cli cluster meet "$address" 6379
      peer=$((peer + 1))
    done
  done >/dev/null 2>&1
}
meet_peers &

exec valkey-server "$@" --cluster-enabled yes --cluster-config-file nodes.conf --cluster-announce-ip "$POD_IP" \
  --cluster-require-full-coverage no
