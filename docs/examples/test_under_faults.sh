#!/usr/bin/env bash
# Tests a producer and a group consumer while nodes fail. Run it in the root of a checkout, with jangada on the PATH:
#
#   docs/examples/test_under_faults.sh DIRECTORY_OF_THE_PROGRAMS [PORT_OFFSET]
set -euo pipefail
programs=$1 offset=${2:-100} work=$(mktemp -d)
nodes=("127.0.0.1:$((7092 + offset))" "127.0.0.1:$((7093 + offset))" "127.0.0.1:$((7094 + offset))")
export JANGADA_BOOTSTRAP="${nodes[0]},${nodes[1]},${nodes[2]}"

cluster() { scripts/cluster.sh --dir "$work/cluster" "$@"; }
start_consumer() { "$programs/bill_orders" "${nodes[@]}" >>"$work/billed" & consumer=$!; }
send() { seq -f "customer-%g $round" "$1" "$2" | tee -a "$work/sent"; }

await_billing() {  # each order at least once
  local deadline=$((SECONDS + 180))
  while [[ -n $(comm -23 <(sort "$work/sent") <(sort "$work/billed")) ]]; do
    ((SECONDS < deadline)) || { echo "FAILED: some orders were not billed" >&2; exit 1; }
    sleep 0.2
  done
}

send_during() {  # runs its arguments in the middle of a burst, once both programs are at work
  round="$*"
  { send 1 100; await_billing; send 101 5000; "$@" >&2; send 5001 6000; } | "$programs/send_orders" "${nodes[@]}"
}

trap 'kill -9 ${consumer:-} 2>/dev/null || true; cluster stop; rm -rf "$work"' EXIT
touch "$work/billed"
cluster start --offset "$offset"
jangada topic create orders --partitions 3 --replicas 3 --timeout 1m
start_consumer

send_during cluster kill 1
cluster restart 1
jangada wait --caught-up --timeout 3m

send_during cluster pause 2
cluster resume 2
jangada wait --caught-up --timeout 3m

send_during kill -9 "$consumer"
start_consumer
await_billing

jangada consume orders --timeout 1m | sort | diff - <(sort "$work/sent")  # each order exactly once
kill "$consumer"
wait "$consumer"
echo "passed: $(wc -l <"$work/sent") orders, of which $(sort "$work/billed" | uniq -d | wc -l) were billed again"
