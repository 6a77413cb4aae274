#!/usr/bin/env bash
# Compares Jangada's nodes with Apache Kafka's, or its clients with Kafka's clients, on this machine and in one run.
#
#   scripts/bench.sh --against kafka [--released FOLDER] [--rounds N] [--seconds S] [...]
#   scripts/bench.sh --interfaces [--only PATTERN] [--lines FOLDER] [--released FOLDER] [--rounds N] [--seconds S] [...]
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
#
#   --interfaces      each job through C++, Python, asyncio, generated code, the command line and HTTP, beside
#                     librdkafka, confluent-kafka or kcat on the same nodes; prints ratios of processor time, worst first
#   --only PATTERN    only the rows whose name has a match of this regular expression, such as 'groups: .*for'
#   --lines FOLDER    takes the records from its *.log files (default: generated lines)
#   --released FOLDER compares the nodes' cost of a lone record with that of these programs
#   --rounds N        prints the medians of so many rounds (default: 1)
#   --seconds S       repeats each run until it has taken so long (default: once)
#   --length FACTOR   multiplies the records of each run; at 1 a run takes about a second, and a round 4 minutes
#
# It measures the programs of $JANGADA_BIN, interface_load among them, and the Python package of the interpreter
# $JANGADA_CLIENT_PYTHON, which also needs confluent-kafka. Both default to this checkout's.
#
# Exit: 0 measured, 1 not (or void: the machine was busy), 2 wrong arguments.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/lib/common.sh"

run_interfaces() {
  for word in "$@"; do
    [[ "$word" != -h && "$word" != --help ]] || { print_help; exit 0; }
  done
  "$ROOT/scripts/setup.sh"
  [[ -n "${JANGADA_BIN:-}" ]] || "$ROOT/scripts/build.sh" release jangada jangada-server interface_load
  [[ -z "${JANGADA_CLIENT_PYTHON:-}" ]] || exec "$JANGADA_CLIENT_PYTHON" -m tests.bench.interfaces.main "$@"
  exec python3 -m tests.fixture.python_clients -m tests.bench.interfaces.main "$@"
}

case "${1:-}" in
  -h | --help) print_help; exit 0 ;;
  --against) ;;
  --interfaces) shift; run_interfaces "$@" ;;
  "") usage_error "say what to compare: --against kafka, or --interfaces." ;;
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
