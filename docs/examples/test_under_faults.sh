#!/usr/bin/env bash
# Tests a producer and a group consumer, which it kills three times. Run it with jangada on the PATH:
#
#   jangada dev --nodes 3 --faults all -- docs/examples/test_under_faults.sh DIRECTORY_OF_THE_PROGRAMS
set -euo pipefail
programs=$1 work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
IFS=, read -ra nodes <<<"$JANGADA_BOOTSTRAP"

start_consumer() { "$programs/bill_orders" "${nodes[@]}" >>"$work/billed" & consumer=$!; }
send() { seq -f "customer-%g $1" 6000 | tee -a "$work/sent" | "$programs/send_orders" "${nodes[@]}"; }

await_billing() {
  local deadline=$((SECONDS + 300))
  while [[ -n $(comm -23 <(sort "$work/sent") <(sort "$work/billed")) ]]; do
    ((SECONDS < deadline)) || { echo "FAILED: some orders were not billed" >&2; exit 1; }
    sleep 0.2
  done
}

touch "$work/billed"
jangada topic create orders --partitions 3 --if-not-exists --timeout 2m
for round in 1 2 3; do
  start_consumer
  send "$round"
  await_billing  # each order at least once
  kill -9 "$consumer"
done
jangada consume orders --timeout 2m | sort | diff - <(sort "$work/sent")  # each order exactly once
echo "passed: $(wc -l <"$work/sent") orders, of which $(sort "$work/billed" | uniq -d | wc -l) were billed again"
