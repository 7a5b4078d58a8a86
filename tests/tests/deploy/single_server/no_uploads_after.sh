# shellcheck shell=bash
# Commands for `run`, after the guide's "Install without uploads": checks the server, enables uploads, and uploads a file.

fetch() { eventually curl -fsS --cacert root.pem -o "$2" "https://cdn.example.com/cdn/n/media/$1"; }
expect() { grep -aq "$1" "$2" || { echo "$2 lacks: $1"; return 1; }; }

fetch photo.png original
cmp original photo.png
fetch 'photo.png?width=64&format=webp' thumbnail
expect WEBP thumbnail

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
fetch report.txt served
cmp served report.txt
fetch photo.png original
exit 0
