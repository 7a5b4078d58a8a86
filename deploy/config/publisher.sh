#!/bin/sh
# Runs a Walrus publisher that pays for storage from its own wallet.
#
#   publisher.sh             start the publisher; the first run creates the wallet and waits until it is funded
#   publisher.sh wallets     show the WAL and SUI in each wallet, and any that Walrus cannot spend
#   publisher.sh get-wal     exchange testnet SUI for the WAL that the publisher is waiting for
#
# PUBLISHER_HOME contains the wallet keys. Only one process may use it: two would lock each other's coins for a day.
set -eu
umask 077

home=$PUBLISHER_HOME network=$PUBLISHER_NETWORK
wallet=$home/main/client.yaml
node=${PUBLISHER_FULL_NODE:-https://fullnode.$network.sui.io:443}
# The publisher pays from `clients` sub-wallets. The main wallet refills each to `balance` WAL and as much SUI, which
# must exceed the cost of concurrent uploads. Sub-wallets take turns, so with several, a failed upload is paid for again
# by the next one.
clients=${PUBLISHER_CLIENTS:-1} balance=${PUBLISHER_BALANCE:-6}
walrus=${PUBLISHER_WALRUS:-/opt/walrus/bin/walrus}

# Object IDs and coin types from the Walrus documentation.
case $network in
  mainnet)
    system=0x2134d52768ea07e8c43570ef975eb3e4c27a39fa6396bef985b5abc58d03ddd2
    staking=0x10b9d30c28448939ce6c4d6c6e0ffce4a7f8a4ada8248bdad09ef8b70e4a3904
    wal=0x356a26eb9e012a68958082340d4c4116e7f55615cf27affcff209cf0ae544f59::wal::WAL
    ;;
  testnet)
    system=0x6c2547cbbc38025cf3adac45f63cb0a8d12ecf777cdc75a4971612bf97fdf6af
    staking=0xbe46180321c30aab2f8b3501e24048377287fa708018a5b7c2792b35fe339ee3
    wal=0x8270feb7375eee355e64fdb69c50abb6b5f9393a722883c1cf45f8e26048810a::wal::WAL
    ;;
  *)
    echo "PUBLISHER_NETWORK is $network; it must be mainnet or testnet" >&2
    exit 2
    ;;
esac

address() { sed -n 's/^active_address: *"*\(0x[0-9a-f]*\).*/\1/p' "$1"; }

byte() { printf '\\%03o' "$1"; }

# Prints an address's balance of a coin, or "?" if the full node does not return it. Excludes the "address balance",
# which Walrus cannot spend. The third argument can be `exact` for billionths, or `unspendable` for the address balance.
# Calls sui.rpc.v2.StateService/GetBalance over gRPC-Web. A frame is a flag byte, a four-byte
# length and a protobuf message. Each field is a tag followed by a varint, or by a length and bytes.
coin_balance() {
  # shellcheck disable=SC2059 # `byte` prints escapes, which must be in the format.
  printf "\\000\\000\\000\\000$(byte $((4 + ${#1} + ${#2})))\\012$(byte ${#1})$1\\022$(byte ${#2})$2" |
    curl -fsS --max-time 10 --data-binary @- -H 'content-type: application/grpc-web+proto' -H 'x-grpc-web: 1' \
      "$node/sui.rpc.v2.StateService/GetBalance" 2>/dev/null |
    od -An -v -tu1 | awk -v mode="${3:-}" '
      { for (i = 1; i <= NF; i++) bytes[n++] = $i }
      function varint(  value, scale) {
        for (scale = 1; bytes[pos] > 127; scale *= 128) value += (bytes[pos++] - 128) * scale
        return value + bytes[pos++] * scale
      }
      END {
        end = 5 + bytes[3] * 256 + bytes[4]
        if (n < end || end == 5 || bytes[0] != 0) { print "?"; exit }
        pos = 5; varint(); varint()
        while (pos < end) {
          tag = varint(); value = varint()
          if (tag % 8 == 2) pos += value
          # Field 3 is the total and field 4 the address balance. Field 5, the coins, is omitted when it is zero.
          else if (tag == 24) total = value
          else if (tag == 32) unspendable = value
        }
        amount = mode == "unspendable" ? unspendable : total - unspendable
        if (mode == "exact") printf "%.0f\n", amount
        else printf "%.2f\n", amount / 1000000000
      }'
}

# Prints an address's WAL and SUI. A second argument is passed to `coin_balance`.
amounts() { echo "WAL $(coin_balance "$1" "$wal" "${2:-}") SUI $(coin_balance "$1" 0x2::sui::SUI "${2:-}")"; }

# Prints the WAL and SUI in an address's address balance, or nothing if there is none.
unspendable() { amounts "$1" unspendable | grep '[1-9]' || true; }

conversion_hint='Walrus cannot spend an address balance; convert it to coins as described in docs/production/mainnet.md, "Convert an address balance"'

wallets() {
  for file in "$wallet" "$home"/sub/sui_client_*.yaml; do
    [ -e "$file" ] || continue
    owner=$(address "$file")
    held=$(unspendable "$owner")
    echo "$owner $(amounts "$owner")${held:+ (unspendable: $held)}"
    [ -z "$held" ] || echo "$conversion_hint" >&2
  done
}

# The balance that the main wallet needs to fill each sub-wallet once and pay for the gas.
min_balance=$((clients * balance + 1))

# Succeeds if the main wallet has less than that. An unknown balance does not count as low.
is_low() {
  for coin in "$wal" 0x2::sui::SUI; do
    available=$(coin_balance "$(address "$wallet")" "$coin")
    [ "$available" = "?" ] || [ "${available%.*}" -ge "$min_balance" ] || return 0
  done
  return 1
}

# Prints whether the main wallet can pay for the refills that Walrus makes at startup: yes, no or unknown. Each sub-wallet
# with less of a coin than the argument, in billionths, gets `balance` WAL or 0.5 SUI. Allows 0.01 SUI of gas per refill.
can_refill() {
  refills=0
  for coin in "$wal" 0x2::sui::SUI; do
    low=0
    for index in $(seq 0 $((clients - 1))); do
      file=$home/sub/sui_client_$index.yaml available=0
      [ ! -e "$file" ] || available=$(coin_balance "$(address "$file")" "$coin" exact)
      [ "$available" != "?" ] || { echo unknown; return; }
      [ "$available" -ge "$1" ] || low=$((low + 1))
    done
    refills=$((refills + low)) needed=$((low * balance * 1000000000))
    [ "$coin" = "$wal" ] || needed=$((low * 500000000 + refills * 10000000))
    available=$(coin_balance "$(address "$wallet")" "$coin" exact)
    [ "$available" != "?" ] || { echo unknown; return; }
    [ "$available" -ge "$needed" ] || { echo no; return; }
  done
  echo yes
}

# Prints the highest threshold below the argument whose refills the main wallet can pay for. One threshold applies to
# both coins, so a threshold of zero would stop WAL refills when only SUI is short.
payable_threshold() {
  for threshold in $(for sub in "$home"/sub/sui_client_*.yaml; do amounts "$(address "$sub")" exact; done | grep -o '[0-9][0-9]*' | sort -rn); do
    [ "$threshold" -ge "$1" ] || [ "$(can_refill "$threshold")" != yes ] || { echo "$threshold"; return; }
  done
  echo 0
}

if [ "${1:-}" = wallets ]; then
  wallets
  exit
elif ! "$walrus" --version >/dev/null; then
  echo "cannot run $walrus; install Walrus, or after \"Illegal instruction\", replace it with https://storage.googleapis.com/mysten-walrus-binaries/walrus-$network-latest-ubuntu-x86_64-generic" >&2
  exit 2
elif [ "${1:-}" = get-wal ]; then
  if [ "$network" != testnet ]; then
    echo "get-wal works only on testnet; on $network, buy WAL and send it to the wallet" >&2
    exit 2
  fi
  # A sub-wallet is filled at startup, and again after its first upload.
  amount=$((min_balance + 2 * clients * balance))
  exec "$walrus" --config "$home/walrus.yaml" --wallet "$wallet" get-wal --amount "${amount}000000000" \
    --exchange-id 0xf4d164ea2def5fe07dc573992a029e010dba09b1a8dcbc44c5c2e79567f39073
fi

if [ -e "$home/main" ] && [ ! -e "$wallet" ]; then
  echo "$home/main has no client.yaml; restore the folder from a backup, or move it away to create a new wallet" >&2
  exit 2
fi
mkdir -p "$home/sub"
if [ -n "${PUBLISHER_WALLET:-}" ]; then
  configured=$(address "$PUBLISHER_WALLET/client.yaml")
  if [ -e "$wallet" ] && [ "$(address "$wallet")" != "$configured" ]; then
    echo "$home contains the wallet $(address "$wallet"), but the configured wallet is $configured; move the existing wallet away first, or its funds would be lost" >&2
    exit 2
  fi
  mkdir -p "$home/main"
  cat "$PUBLISHER_WALLET/client.yaml" >"$wallet"
  cat "$PUBLISHER_WALLET/sui.keystore" >"$home/main/sui.keystore"
elif [ ! -e "$wallet" ]; then
  # A wallet's address is printed only after the move below, so a leftover wallet here has no funds.
  rm -rf "$home/new"
  mkdir "$home/new"
  "$walrus" --json generate-sui-wallet --path "$home/new/client.yaml" --sui-network "$network" >/dev/null
  mv "$home/new" "$home/main"
fi

# Update the keystore path and full node URL, which a wallet records when it is created.
for file in "$wallet" "$home"/sub/sui_client_*.yaml; do
  [ -e "$file" ] || continue
  keys=$(echo "$file" | sed 's|/client\.yaml$|/sui.keystore|; s|client_\([0-9]*\)\.yaml$|\1.keystore|')
  sed -i "s|File: *[^ ,}]*|File: $keys|; s|rpc: *\"*[^\", }]*\"*|rpc: \"$node\"|" "$file"
done
cat >"$home/walrus.yaml" <<END
system_object: "$system"
staking_object: "$staking"
n_shards: 1000
max_epochs_ahead: 53
rpc_urls: ["$node"]
END

funding_hint="send at least $min_balance WAL and $min_balance SUI to $(address "$wallet")"
# Wait for funds, because the publisher would otherwise crash in a loop.
if [ ! -e "$home/sub/sui_client_0.yaml" ] && is_low; then
  echo "waiting for the wallet to be funded: $funding_hint"
  trap exit INT TERM
  reported=
  while is_low; do
    held=$(unspendable "$(address "$wallet")")
    if [ -n "$held" ] && [ "$held" != "$reported" ]; then
      echo "the wallet has an address balance of $held. $conversion_hint"
      reported=$held
    fi
    sleep 10
  done
fi
# Walrus exits if a refill fails at startup, but only logs a later failure. A lower threshold avoids the refills that
# cannot be paid. Once funds arrive, SIGINT stops it gracefully, and the service manager starts this script again.
full=${balance}000000000
refill_below=$full
if [ -e "$home/sub/sui_client_0.yaml" ] && [ "$(can_refill "$full")" = no ]; then
  echo "the wallet is nearly empty, so some refills are paused: $funding_hint" >&2
  refill_below=$(payable_threshold "$full")
  while sleep 60 && kill -0 $$ 2>/dev/null; do
    [ "$(can_refill "$full")" = yes ] || continue
    echo "the wallet is funded; restarting the publisher to resume refills"
    kill -INT $$
    break
  done &
fi
# Warn when the main wallet is low. The sub-wallets keep paying for a while, which leaves time to refill it.
while sleep 3600; do
  ! is_low || echo "the wallet is nearly empty: $funding_hint" >&2
done &

exec "$walrus" --config "$home/walrus.yaml" --wallet "$wallet" publisher \
  --bind-address "${PUBLISHER_LISTEN:-0.0.0.0}:31415" --metrics-address "${PUBLISHER_LISTEN:-0.0.0.0}:27182" \
  --sub-wallets-dir "$home/sub" --n-clients "$clients" --refill-interval 30s \
  --sub-wallets-min-balance "$refill_below" --wal-refill-amount "$full" \
  --max-body-size "$((PUBLISHER_MAX_BODY * 1024))" --publisher-max-concurrent-requests 4 \
  --jwt-decode-secret "$(cat "$PUBLISHER_JWT")" --jwt-verify-upload
