#!/usr/bin/env bash
# Measures Jangada on this machine; each prints its figures and the commit that they belong to.
#
#   scripts/measure.sh failover [--kills N]        kill -9 of a leader to the partition's next acknowledgement
#   scripts/measure.sh steadiness [--against FOLDER]  changes of leader under full load; how fast a silent or killed
#                                                  leader is replaced; beside the programs of another release
#   scripts/measure.sh rolling [--from FOLDER]     each partition's longest pause in a rolling restart under full load,
#                                                  or an upgrade from older programs, beside planned moves of its leader
#   scripts/measure.sh partitions [--per-topic N]  creation, idle, memory, rolling restart and failover with 10,000
#                                                  partitions against 1,000; exits with 1 if one grows too fast
#   scripts/measure.sh throughput                  MB/s, requests/s, latencies and the nodes' CPU a GB under
#                                                  `jangada bench produce`; with --perf where that CPU goes
#   scripts/measure.sh requests                    wake-ups, system calls, messages between nodes and CPU for each request
#   scripts/measure.sh serial [--dir FOLDER]       CPU of the log writer and of one connection, which more cores do not speed up
#   scripts/measure.sh compaction [--against-kafka]  time, CPU and memory of a pass over 10 million updates
#   scripts/measure.sh tls                         the nodes' extra CPU a GB for TLS, beside `openssl speed`, and for ACLs
#   scripts/measure.sh quotas                      how closely clients keep to a quota, and what it saves a neighbour;
#                                                  exits with 1 if one is off by more than a fifth
#   scripts/measure.sh burden                      memory of the nodes and latency of others under clients that
#                                                  stop reading, are slow, idle, or send more than is acknowledged
#
# Each has --help with all its options. Builds first. Clusters live below build/, on ports of their own.
# Exit: 0 measured (and, where records were written, all came back as acknowledged), 1 not, 2 wrong arguments.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/lib/common.sh"

what="${1:-}"
shift || true
case "$what" in
  failover | steadiness | rolling | partitions | throughput | requests | serial | compaction | tls | quotas | burden) ;;
  -h | --help) print_help; exit 0 ;;
  "") usage_error "specify what to measure." ;;
  *) usage_error "$what is not something to measure." ;;
esac
if [[ "$what" == serial ]]; then
  [[ -n "${JANGADA_BIN:-}" ]] || "$ROOT/scripts/build.sh" release serial_parts
  exec "${JANGADA_BIN:-$ROOT/build/release/bin}/serial_parts" "$@"
fi
[[ "$what" != tls ]] || what=tls_cost
[[ "$what" != requests ]] || what=request_cost
programs=(jangada jangada-server)
[[ "$what" != steadiness && "$what" != rolling && "$what" != request_cost ]] || programs+=(kafka_load)
[[ -n "${JANGADA_BIN:-}" ]] || "$ROOT/scripts/build.sh" release "${programs[@]}"
exec python3 "$ROOT/tests/bench/$what.py" "$@"
