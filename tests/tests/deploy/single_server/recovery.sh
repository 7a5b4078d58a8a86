# shellcheck shell=bash
# Commands for `run`: backs up as the service's user during a key rotation, erases the server, and recovers it as root.

destination=/var/offsite/wcdn
control_plane() { wcdn-control-plane --config /etc/wcdn/control-plane.toml "$@"; }
init() {
  wcdn-control-plane init --network testnet --host cdn.example.com --agree-to-acme-terms --backup-to "$1" \
    --recovery-file wcdn-recovery.txt
}
cli() { WCDN_ENDPOINT=http://127.0.0.1:4500 wcdn --api-key-file api.key "$@"; }
start() {
  start_unit wcdn-control-plane.service
  service=$!
}
stop() {
  kill "$service"
  wait "$service"
}
erase() { rm -rf /etc/wcdn/* /etc/systemd /var/lib/wcdn-control-plane; }

apt install ./wcdn_*.deb
init "$destination"
grep -Fx "ReadWritePaths=\"-$destination\"" /etc/systemd/system/wcdn-control-plane.service.d/backup.conf
use_simulators
start
eventually compgen -G "$destination/*/snapshots/*.json"
cp /var/lib/wcdn-control-plane/first.key api.key
control_plane recover --recovery-file wcdn-recovery.txt --dry-run

# The service finds previous-master.key without a setting in control-plane.toml, so root's commands must find it too.
openssl rand -hex 32 >/etc/wcdn/previous-master.key
control_plane recovery-file rotated.txt --from wcdn-recovery.txt
grep -qf /etc/wcdn/previous-master.key rotated.txt || { echo "the recovery file lacks previous-master.key"; exit 1; }
mv rotated.txt wcdn-recovery.txt
cp /etc/wcdn/master.key original.key
tar -C /etc/wcdn -cf config.tar control-plane.toml edge.toml publisher.env
stop

erase
init "$destination"
tar -C /etc/wcdn -xf config.tar
cmp /etc/wcdn/master.key original.key
# In the second round, the state directory already belongs to the service, so systemd does not change any owner.
for _ in empty used; do
  control_plane recover --recovery-file wcdn-recovery.txt
  start
  # Only the original database accepts this API key.
  cli vaults list
  stop
done

erase
init 's3://backups?endpoint=http://127.0.0.1:3900'
setpriv --reuid=wcdn-control-plane --regid=wcdn-control-plane --clear-groups cat /etc/wcdn/backup.credentials
exit 0
