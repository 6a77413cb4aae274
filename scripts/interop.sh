#!/usr/bin/env bash
# Runs stock Kafka clients against three local nodes, feature by feature, and writes down what works.
#
#   scripts/interop.sh [CLIENT...] [--allow-skip] [--feature NAME]... [--security] [--no-matrix]
#
# Without a CLIENT all of them run: scripts/interop.sh --list names them, and the features. Each client is
# installed into build/interop by the package manager of its language (python3-venv and pip, npm, go, mvn,
# cargo), in the version that tests/interop/clients pins. A client that cannot be installed here is a skip.
# The clients are written for Python 3.15, Node.js 26, Go 1.27, Java 25 with Maven 3.10, and Rust 1.100.
#
#   --allow-skip     a skip does not fail the run; it is printed as a skip all the same
#   --feature NAME   only this feature (may be given several times); `queues` includes queues-shared and tools-queues,
#                    and `oidc` includes oidc-refusals, oidc-login and oidc-console
#   --security       only the features of a closed cluster: TLS, SASL, client certificates, ACLs
#   --no-matrix      leave the matrix in docs/reference/kafka-clients.md as it is
#
# The features of `oidc` run against Keycloak, which mvn fetches. It needs Java 21 or later, in JAVA_HOME, PATH or
# /usr/lib/jvm, and is a skip without. oidc-login and oidc-console need what scripts/setup.sh --browser installs.
#
# The feature `object-storage` runs the S3 client's contract against MinIO and SeaweedFS, which micromamba fetches from
# conda-forge. Then the lived-in cluster loses all its disks and is restored from MinIO, while producers and consumers
# of Java, librdkafka and franz-go keep running. It is a skip without micromamba, and is left out when a CLIENT is named.
#
# The feature `mirror` copies a Kafka 4.4 with TLS, SCRAM and changed defaults, which mvn fetches, into a closed cluster,
# while the mirror and nodes of both clusters are killed. After the cut-over, groups of Java, librdkafka and franz-go and
# a Streams application must go on exactly. Three more brokers are mirrored while one of them is cut off from the others.
# Then every client reads a mirror whose partitions end with gaps. It is left out when a CLIENT is named.
#
# The feature `typescript` builds docs/examples/typescript with npm and protoc, and runs it through a kill and a pause.
# It is left out when a CLIENT is named.
#
# The matrix is written when whole clients ran: a run of one client replaces that client's column only, and a skip
# leaves it blank. kafka-tools also writes build/interop/kafka-tools.md: what Kafka's own tools were asked, and what they
# printed.
# Exit: 0 everything worked, 1 something did not or was skipped, 2 wrong arguments.
# JANGADA_BIN names another folder of programs than build/release/bin.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/lib/common.sh"

case " $* " in
  *" --help "* | *" -h "*) print_help; exit 0 ;;
  *" --list "*) ;;
  *) [[ -n "${JANGADA_BIN:-}" ]] || "$ROOT/scripts/build.sh" release jangada jangada-server objects_tests ;;
esac
# conda's kcat takes no other librdkafka than its own, so the system's tools come first where it has them.
[[ ! -x /usr/bin/kcat ]] || JANGADA_LIBRARIES=debian find_tools
exec python3 "$ROOT/tests/interop/interop.py" "$@"
