# shellcheck shell=bash
# Commands for `run`, after the guide "Put a CDN in front of your blobs": checks the server, enables uploads, and uploads a file.

fetch() { eventually curl -fsS --cacert root.pem -o "$2" "https://cdn.example.com/cdn/$1"; }
# shellcheck disable=SC2317 # `eventually` calls it.
is_refused() { [[ $(curl -sS --cacert root.pem "https://cdn.example.com/cdn/$1") == *NOT_SERVED_HERE* ]]; }
expect() { grep -aq "$1" "$2" || { echo "$2 lacks: $1"; return 1; }; }

photo=$(cat photo.id)
fetch "$photo" original
cmp original photo.png
fetch "$photo?width=64&format=webp" thumbnail
expect WEBP thumbnail

sent=$(cat sent.id)
eventually is_refused "$sent"
printf 'name,id\nsent.txt,%s\n' "$sent" >files.csv
wcdn vaults import blobs files.csv --vault media
fetch "$sent" imported
expect unsolicited imported

echo 'Annual report' >report.txt
wcdn upload report.txt --vault media &>upload.log && exit 1
expect enable-uploads upload.log
# The simulator lacks testnet's known blob, so other checks fail.
wcdn status --json >status.log || true
expect 'nothing needs funding' status.log
wcdn doctor --json >doctor.log || true
expect 'not needed, because uploads are disabled' doctor.log
wcdn usage >usage.log
grep -E '"wallet"|storing.wallets' status.log doctor.log usage.log && exit 1

wcdn-control-plane enable-uploads
curl -sSf https://install.wal.app | sh -s -- -n testnet -i /usr/local/bin
use_simulated_full_node
start_unit wcdn-publisher.service
wcdn-publisher get-wal
# An ejection would do the same: the stored pool has no publisher, and no longer follows the configuration.
wcdn origins update simulator --weight 200
service=$(cat wcdn-control-plane.service.pid)
kill "$service"
wait "$service"
start_unit wcdn-control-plane.service
wcdn doctor --json >doctor.log || true
expect 'wcdn origins create own http://127.0.0.1:31415 --publisher' doctor.log
wcdn origins create own http://127.0.0.1:31415 --publisher

wcdn upload report.txt --vault media --wait
fetch n/media/report.txt served
cmp served report.txt
fetch "$photo" original
exit 0
