#!/usr/bin/env bash
# Compares Jangada with a rival on this machine, both driven by the same clients in one run.
#
#   scripts/bench.sh --against kafka [--released FOLDER] [--rounds N] [--seconds S] [...]
#
#   --against kafka   Apache Kafka 4.4.0 from Maven Central, three nodes each, on the disk and on a memory disk;
#                     prints one table of ratios, aims and verdicts (--against kafka --help)
#   --only everyday   in place of that table, one of the loads that services bring: small requests, many clients, Java
#     --tls           with logins and TLS on both systems, between nodes too
#     --slow          with a round trip of 1 ms between nodes, and 2 ms for each sync
#   --only queues     only the rows of queues: Java's share consumers in bulk, and with one record at a time
#   --only grpc       without Apache Kafka: reads and writes over gRPC against the Kafka protocol, in one cluster
#
# Needs Java 25 and Maven 3.10. Takes about 25
# minutes, 13 GB on each disk, which it frees again, and an otherwise idle machine.
# Exit: 0 measured, 1 not (or void: the machine was busy), 2 wrong arguments.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/lib/common.sh"

case "${1:-}" in
  -h | --help) print_help; exit 0 ;;
  --against) ;;
  "") usage_error "say against whom." ;;
  *) usage_error "$1 is not an option of this command." ;;
esac
[[ "${2:-}" == kafka ]] || usage_error "${2:-nobody} is no rival that is known here; there is: kafka."
shift 2
for word in "$@"; do
  [[ "$word" != -h && "$word" != --help ]] || exec python3 "$ROOT/tests/bench/against_kafka.py" --help
done

"$ROOT/scripts/setup.sh" --kafka
[[ -n "${JANGADA_BIN:-}" ]] || "$ROOT/scripts/build.sh" release jangada jangada-server kafka_load store_bench slow_link slow_sync
exec python3 "$ROOT/tests/bench/against_kafka.py" "$@"
