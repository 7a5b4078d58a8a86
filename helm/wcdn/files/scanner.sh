#!/bin/sh
# Runs clamd to scan uploads, and freshclam to update its signatures. SCANNER_MAX_FILE is the size limit in MiB.
set -eu

home=/var/lib/clamav
mkdir -p "$home/tmp"
# Bytes scanned per upload, including unpacked archive members. ClamAV cannot scan a file above 2147483645 bytes.
scan_size=$((4 * SCANNER_MAX_FILE * 1024 * 1024))
[ "$scan_size" -le 2147483645 ] || scan_size=2147483645
# AlertExceedsMax reports content that was skipped because of a limit; without it, clamd answers OK.
# MaxFileSize must not be below MaxScanSize: clamd truncates larger ZIP members without an alert.
# Loading two sets of signatures at once would take twice the memory.
cat >"$home/clamd.conf" <<END
DatabaseDirectory $home
TemporaryDirectory $home/tmp
TCPSocket 3310
StreamMaxLength ${SCANNER_MAX_FILE}M
MaxFileSize $scan_size
MaxScanSize $scan_size
AlertExceedsMax yes
ConcurrentDatabaseReload no
END
printf '%s\n' "DatabaseDirectory $home" "DatabaseMirror database.clamav.net" "TestDatabases no" >"$home/freshclam.conf"

# clamd cannot start without signatures. If the update fails, use the existing ones.
freshclam --config-file="$home/freshclam.conf" --foreground --stdout || [ -e "$home/main.cvd" ] || [ -e "$home/main.cld" ]
echo "NotifyClamd $home/clamd.conf" >>"$home/freshclam.conf"
freshclam --config-file="$home/freshclam.conf" --foreground --stdout --daemon --checks=12 &

exec clamd --config-file="$home/clamd.conf" --foreground
