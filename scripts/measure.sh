#!/usr/bin/env bash
# Measures Jangada on this machine; each prints its figures and the commit that they belong to.
#
#   scripts/measure.sh failover [--kills N]        kill -9 of a leader to the partition's next acknowledgement
#   scripts/measure.sh start [--rounds N]          the start of a node to its first acknowledgement, when it is new and
#                                                  with 1,000 partitions; exits with 1 if that takes over 1 s or 10 s
#   scripts/measure.sh dev [--rounds N]            the start of `jangada dev` to a group's first record, beside one
#                                                  Kafka node; needs Java and Maven
#   scripts/measure.sh steadiness [--against FOLDER]  changes of leader under full load; how fast a silent or killed
#                                                  leader is replaced; beside the programs of another release
#   scripts/measure.sh rolling [--from FOLDER]     each partition's longest pause in a rolling restart under full load,
#                                                  or an upgrade from an older version, beside planned moves of its leader
#   scripts/measure.sh partitions [--per-topic N]  creation, idle, memory, rolling restart and failover with 10,000
#                                                  partitions against 1,000; exits with 1 if one grows too fast
#   scripts/measure.sh nodes [--against FOLDER]    30 nodes: an idle node's bytes and CPU, the bytes for a new leader, a
#                                                  balance; with --only life they grow, lose racks and shrink under a writer
#   scripts/measure.sh throughput                  MB/s, requests/s, latencies and the nodes' CPU a GB under
#                                                  `jangada bench produce`; with --perf where that CPU goes
#   scripts/measure.sh compaction [--against-kafka]  time, CPU and memory of a pass over 10 million updates
#   scripts/measure.sh key-order                   a queue's jobs a second with order by key and without
#   scripts/measure.sh tls                         the nodes' extra CPU a GB for TLS, beside `openssl speed`, and for ACLs
#   scripts/measure.sh bucket                      against MinIO: the nodes' extra CPU a GB for uploads, latency beside a
#                                                  backlog, reads beside a plain download, memory, and a restore
#   scripts/measure.sh page-cache                  what storage.page_cache_bytes gains a writer and costs a reader
#   scripts/measure.sh mirror                      rate and CPU of the first copy from Kafka beside MirrorMaker's, and
#                                                  the mirror's memory with many partitions; needs Java and Maven
#   scripts/measure.sh burden                      memory of the nodes and latency of others under clients that
#                                                  stop reading, are slow, idle, or send more than is acknowledged
#   scripts/measure.sh cores                       idle cost and most memory of nodes with 1 GiB and 2, 16 or 96 pretended cores
#   scripts/measure.sh memory                      nodes held to 1 GiB, with 5,000 partitions, under short-lived producers,
#                                                  small fetches and a crowd that asks for metadata; exits with 1 if one fails
#
# Each has --help with all its options. Builds first. Clusters live below build/, on ports of their own.
# Exit: 0 measured (and, where records were written, all came back as acknowledged), 1 not, 2 wrong arguments.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/lib/common.sh"

what="${1:-}"
shift || true
case "$what" in
  failover | start | dev | steadiness | rolling | key-order) ;;
  partitions | nodes | throughput | compaction | tls | bucket | page-cache | mirror | burden | cores | memory) ;;
  -h | --help) print_help; exit 0 ;;
  "") usage_error "specify what to measure." ;;
  *) usage_error "$what is not something to measure." ;;
esac
[[ "$what" != tls ]] || what=tls_cost
what="${what//-/_}"
programs=(jangada jangada-server)
case "$what" in steadiness | rolling | bucket | page_cache | mirror) programs+=(kafka_load) ;; esac
[[ "$what" != key_order ]] || programs+=(worker_load)
[[ "$what" != cores ]] || programs+=(pretended_machine slow_sync)
[[ -n "${JANGADA_BIN:-}" ]] || "$ROOT/scripts/build.sh" release "${programs[@]}"
exec python3 "$ROOT/tests/bench/$what.py" "$@"
