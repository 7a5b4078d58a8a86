#!/usr/bin/env bash
# Checks the JSON output, quiet output and exit statuses of released CLI spellings. Do not update the spellings.
# Needs wcdn and python3 on PATH, and WCDN_ENDPOINT and WCDN_API_KEY of an operator of a new test network.
set -Eeuo pipefail
: "${WCDN_ENDPOINT:?}" "${WCDN_API_KEY:?}"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'echo "failed at line $LINENO: $BASH_COMMAND" >&2' ERR
cd "$work"
export XDG_CONFIG_HOME=$work/config
exec </dev/null

# field PATH ARGS...: prints a field of the command's JSON output, such as sites.0.name.
field() {
  wcdn "${@:2}" --json | python3 -c '
import json, sys
value = json.loads(sys.stdin.readlines()[0])
for key in sys.argv[1].split("."):
    value = value[int(key) if key.isdigit() else key]
print(value if isinstance(value, str) else json.dumps(value))' "$1"
}

# prints REGEX COMMAND...: the command succeeds, and its whole output matches.
prints() {
  local output
  output=$("${@:2}")
  [[ $output =~ ^$1$ ]] || { echo "${*:2}: expected $1, got $output" >&2; exit 1; }
}

# json PATH REGEX ARGS...
json() { prints "$2" field "$1" "${@:3}"; }

# quiet REGEX ARGS...
quiet() { prints "$1" wcdn -q "${@:2}"; }

# exits STATUS ARGS...
exits() {
  local status=0
  wcdn "${@:2}" >/dev/null || status=$?
  [[ $status == "$1" ]] || { echo "wcdn ${*:2}: expected status $1, got $status" >&2; exit 1; }
}

none='\[]'
array='\[.*]'
change='chg_[^[:space:]]+'

# A site named "list"
mkdir dist
echo one >dist/index.html
exits 1 deployments list
quiet list sites create list
first=$(wcdn deploy dist --site list -q)
echo two >dist/index.html
second=$(field deploy.id deploy dist --site list --preview)
json sites.0.liveDeploy "$first" sites
json deploys.0.state preview deployments list
quiet "$second" rollback --timeout 60s list "$second"
json deploy.id "$first" rollback list
exits 0 sites download list "$second" --to copy
prints two cat copy/index.html
exits 1 deployments list delete "$first"
json complete true deployments list rm "$second" --wait
quiet "$first +live .*" deployments list
json forceHttps true sites update list --force-https
json limits.reason test sites suspend list --reason test
quiet "$change" sites resume list
json limits.kind site sites limit list --traffic 1TiB
json state pending domains add www.example.test --site list
json domains.0.host www.example.test domains --site list
exits 0 domains rm www.example.test --site list
json sites "$array" walrus-sites
for command in deploy rollback deployments members; do exits 2 "$command"; done
json complete true sites rm list --wait

# A vault named "list"
echo hello >a.txt
json site true vaults create list --site --access public --batch=false
json site false vaults update list --site=false
json vaults.0.name list vaults --search list
blob=$(field files.0.blobId upload a.txt --vault list --wait)
file=$(field files.0.id files --vault list)
quiet "list/a.txt +6 B +certified +[^ ]+ +$file +$blob" files list --vault list
prints hello wcdn download list/a.txt -o -
json path '/.+' link list/a.txt --for 1h
json secret '[0-9a-f]{64}' links secret list
exits 0 export --vault list --list files.csv
json name copy vaults create copy
json files.0.name a.txt import list files.csv --vault copy
json name b.txt files mv list/a.txt list/b.txt
json version 1 files use list/b.txt 1

# Keys and members
guest=$(field key keys create guest --scope files:read --member-only)
WCDN_API_KEY=$guest json name guest keys me
WCDN_API_KEY=$guest exits 3 nodes
json perMinute 500 keys set guest --per-minute 500
json keys "$array" keys --ended
json recipient 'age1.+' identity
exits 0 members list add guest
json members '.*"guest".*' members list
exits 0 members list remove guest
invitation=$(field invitation.id members list invite)
json invitations.0.id "$invitation" members list invitations
quiet '' members list uninvite "$invitation"
code=$(field code members list invite)
WCDN_API_KEY=$guest json vault list join "$code"
WCDN_API_KEY=$guest exits 0 members list leave
quiet "$change" keys revoke guest

# Cache
purge=$(wcdn purge "$blob" -q)
json complete true receipt "$purge" --wait
json complete true block "$blob" --reason test --wait
json blocks ".*\"id\": \"$blob\".*" blocks
json blocked true explain "$blob"
json complete true unblock "$blob" --wait
exits 2 block not-an-id
json change.kind pin pin "$blob"
json pins.0.id "$blob" pins
quiet "$change" unpin "$blob"
json job.id '.+' preload "$blob"
json hook.name list hooks create list
quiet '' hooks delete list
json hooks "$none" hooks

# Network
edge=$(field nodes.0.node nodes)
quiet "$edge +[^ ]+ +live[^0-9]+[0-9]+:[0-9]+ .*" nodes
json cordoned true nodes cordon "$edge" --reason test
json cordoned false nodes --call-timeout 30s uncordon "$edge"
json complete true barrier --wait
json position '[0-9]+:[0-9]+' events
json nodesLive '[1-9][0-9]*' status
json origins "$array" origins
wcdn origins get --json >origins.json
quiet "$change" origins set origins.json
origin=$(field origins.0.name origins get)
json pool.origins.0.weight 200 origins weight "$origin" 200
quiet "$change" origins return "$origin"
exits 2 origins add other not-a-url
exits 1 origins remove other
json alerts "$array" alerts --ended
json figures "$array" alerts figures
json rules.0.name list alerts create list --figure error_rate --above 50
json rules.0.severity critical alerts update list --severity critical
json rules.0.enabled false alerts set list --disable
json rules '.*"list".*' alerts rules
silence=$(field silences.0.id alerts silence list --for 1h --reason test)
json silences.0.rule list alerts silences
quiet '' alerts unsilence "$silence"
exits 0 alerts delete list
json channels "$array" alerts channels
exits 1 alerts test missing
json webhooks "$none" webhooks
json total.requests '[0-9]+' stats --node "$edge"
json top "$array" stats --top node
json month '[0-9]{4}-[0-9]{2}' usage
exits 0 tenants create shop
json limits.kind owner owners limit shop --traffic 1TiB
json entries "$array" audit --limit 1

# Scripts delete without --yes.
json results.0.id "$file" files rm list/b.txt
exits 0 vaults rm list
json files 1 vaults rm copy --files
exits 1 vaults show list
