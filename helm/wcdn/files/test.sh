#!/bin/sh
# The steps of `helm test`. It prints one line for each step, and stops with the cause at the first failure.
#
#   EDGE        URL of the edge service          BLOB       ID of a blob to read and purge
#   EDGE_NODES  DNS name of all edge pods        ADMIN_PORT their admin port
#   API         URL of the REST API, if any      API_KEY    file with the API key
#   API_CA      file with its CA, if it has TLS  VAULT      name of a temporary vault; set only to test an upload
#   PROXY       set if edges use PROXY protocol  RETRY_FOR  seconds for which a step that may be retried keeps trying
#   ONLY        content.only, if edges set it
set -u

# step DESCRIPTION SECONDS COMMAND...: retries the command for that long.
step() {
  description=$1 deadline=$(($(date +%s) + $2))
  shift 2
  until output=$("$@" 2>&1); do
    if [ "$(date +%s)" -ge "$deadline" ]; then
      printf 'FAIL  %s\n%s\n' "$description" "$output"
      exit 1
    fi
    sleep 2
  done
  echo "PASS  $description${output:+: $output}"
}

# field NAME JSON: the first string with that name.
field() { printf %s "$2" | grep -o "\"$1\":\"[^\"]*\"" | head -n 1 | cut -d '"' -f 4; }

# Prints the response body, or fails with it.
request() {
  body=$(curl --silent --show-error --fail-with-body --globoff --max-time 60 "$@" 2>&1) || { echo "$body" >&2; return 1; }
  echo "$body"
}

# The key is passed in a file descriptor, because arguments are visible in the node's process list.
api() {
  path=$1
  shift
  request ${API_CA:+--cacert "$API_CA"} --header @/dev/fd/3 "$@" "$API$path" 3<<END
X-API-Key: $(cat "$API_KEY")
END
}

edge_addresses() { getent ahosts "$EDGE_NODES" | cut -d ' ' -f 1 | sort -u; }

explain_unrelated_log() {
  echo "The control plane may have started with an empty or wrong database. Edges keep serving what they have."
  echo "Set controlPlane.maintenance=true in its region, and run wcdn-control-plane recover."
  echo "If you have already recovered the database, or to discard the edges' sites and names, run wcdn-control-plane adopt-edges."
}

# edge_accepts_log ADDRESS: fails if the edge reports that it rejects the control plane's event log.
edge_accepts_log() {
  request --max-time 5 "http://$1:$ADMIN_PORT/metrics" | grep -Eq '^wcdn_unrelated_log([{].*[}])? 1' || return 0
  echo "The edge at $1 rejects the control plane's event log, which is unrelated to its own."
  explain_unrelated_log
  return 1
}

all_edges_accept_log() {
  for address in $(edge_addresses); do
    case $address in *:*) address="[$address]" ;; esac
    edge_accepts_log "$address" || return
  done
  # A replacement region's own edges are new. Only its control plane knows about the edges of surviving regions.
  [ -n "${API:-}" ] || return 0
  if ! reply=$(api /doctor --request POST 2>&1); then
    case $reply in *"error: 404"*) return 0 ;; esac
    echo "$reply"
    return 1
  fi
  check=$(printf %s "$reply" | grep -o '"name":"event-log"[^}]*"status":"fail"[^}]*') || return 0
  echo "wcdn doctor: $(field message "$check")"
  explain_unrelated_log
  return 1
}

all_edges_have_joined() {
  addresses=$(edge_addresses)
  [ -n "$addresses" ] || { echo "$EDGE_NODES has no addresses; check that the edge pods are running"; return 1; }
  count=0 skipped=0
  for address in $addresses; do
    case $address in *:*) address="[$address]" ;; esac
    if ! reply=$(request --max-time 5 "http://$address:$ADMIN_PORT/readyz/control-plane" 2>&1); then
      case $reply in *"error: 404"*) skipped=$((skipped + 1)); continue ;; esac
      edge_accepts_log "$address" 2>/dev/null || return
      echo "The edge at $address has no session: $reply"
      echo "Check controlPlane.endpoints, and that this region's keys and CA are those of the control plane."
      return 1
    fi
    count=$((count + 1))
  done
  summary="$count of $((count + skipped))"
  [ "$skipped" -eq 0 ] || summary="$summary; $skipped skipped, because their image is older than the chart"
  echo "$summary"
}

# read_blob STATUS CURL_OPTION...
read_blob() {
  expected=$1
  shift
  set -- --silent --show-error --max-time 60 --output /dev/null "$@" "$EDGE/cdn/$BLOB"
  # Edges require a PROXY header from trusted addresses and reject it from others. This pod may be either.
  for header in "" ${PROXY:+--haproxy-protocol}; do
    status=$(curl --write-out '%{http_code}' ${header:+"$header"} "$@" 2>&1)
    [ "$status" != "$expected" ] || return 0
  done
  echo "GET $EDGE/cdn/$BLOB: expected $expected, got $status"
  echo "Check that test.blob exists on this Walrus network, then run wcdn doctor."
  return 1
}

# edge_returns PATH STATUS TEXT: checks the status of a response, and that its body contains the text.
edge_returns() {
  for header in "" ${PROXY:+--haproxy-protocol}; do
    reply=$(curl --silent --show-error --max-time 60 --write-out '\n%{http_code}' ${header:+"$header"} "$EDGE$1" 2>&1)
    case $reply in *"$3"*"$2") return ;; esac
  done
  echo "GET $EDGE$1: expected $2 with \"$3\", got $(printf %s "$reply" | tail -n 1)"
  echo "Check that every edge has content.only = $ONLY, then run wcdn doctor."
  return 1
}

rejects_blob() {
  if [ "$ONLY" = pinned ] && read_blob 200 >/dev/null; then
    echo "skipped, because test.blob is served and may be pinned"
  else
    edge_returns "/cdn/$BLOB" 403 NOT_SERVED_HERE
  fi
}

purge() {
  reply=$(api "/cache/$BLOB" --request DELETE) || return
  receipt=$(api "/purges/$(field id "$reply")?wait=20s") || return
  case $receipt in *'"complete":true'*) return ;; esac
  echo "Not every edge confirmed the purge; run wcdn edges list. Receipt: $receipt"
  return 1
}

# With renewal, the file's single epoch would be bought again at once.
create_vault() {
  api /vaults --header 'Content-Type: application/json' --data "{\"name\":\"$VAULT\",\"access\":\"public\",\"renew\":false,\"batch\":false}" >/dev/null
}

# The content is always the same, so it costs WAL only if Walrus does not have it.
upload() {
  printf 'A file that helm test stores.' |
    api /files --form "vault=$VAULT" --form epochs=1 --form 'file=@-;filename=file.txt' >/dev/null
}

is_stored() {
  file=$(api "/files/$VAULT%2Ffile.txt?wait=20s") || return
  case $file in *'"served":["'*) return ;; esac
  echo "No region has fetched the file. Its status is $(field status "$file"). $(field problem "$file")"
  echo "The vault $VAULT was not deleted."
  return 1
}

delete_vault() { api "/vaults/$VAULT?files=true" --request DELETE >/dev/null; }

step "edges have a control plane session" "$RETRY_FOR" all_edges_have_joined
step "edges accept the event log" "$RETRY_FOR" all_edges_accept_log
if [ -n "${ONLY:-}" ]; then
  step "reject a blob that content.only excludes" "$RETRY_FOR" rejects_blob
else
  step "read a blob" "$RETRY_FOR" read_blob 200
  step "read a byte range" "$RETRY_FOR" read_blob 206 --range 0-99
fi
if [ -n "${API:-}" ]; then
  step "purge the blob on every edge" "$RETRY_FOR" purge
  [ -n "${ONLY:-}" ] || step "read the blob after the purge" "$RETRY_FOR" read_blob 200
fi
if [ -n "${VAULT:-}" ]; then
  step "create a vault" 0 create_vault
  step "upload a file" 0 upload
  step "store the file on Walrus" 240 is_stored
  if [ "${ONLY:-}" = names ] || [ "${ONLY:-}" = own ]; then
    step "read the file by name" "$RETRY_FOR" edge_returns "/cdn/n/$VAULT/file.txt" 200 'helm test stores'
  fi
  step "delete the vault" 0 delete_vault
fi
