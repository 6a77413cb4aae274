#!/usr/bin/env bash
# Fault injection on real processes: starts a cluster in network namespaces, injects faults, and checks what its
# clients saw, over gRPC and over Kafka's protocol.
#
#   scripts/chaos.sh [--faults WORD[,WORD...]] [--minutes M] [--nodes 3|5] [--seed N] [--workload WORD | --bank | --compact | --everything] ...
#
# All options: scripts/chaos.sh --help. Needs root on one Linux machine; touches nothing but what it creates itself:
# namespaces, loop devices and files below build/chaos. docs/start/fault-injection.md says how to read the verdict.
# The workloads in Python install their libraries into build/tools at their first run.
# JANGADA_BIN names another folder of programs than build/release/bin.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/lib/common.sh"

case " $* " in *" --help "* | *" -h "*) exec python3 "$ROOT/tests/chaos/chaos.py" --help ;; esac
((EUID == 0)) || die "chaos.sh creates network namespaces and mounts disks: run it as root."
[[ -n "${JANGADA_BIN:-}" ]] || "$ROOT/scripts/build.sh" release jangada jangada-server chaos_client kafka_client busy_client bank_client compact_client watched_clients check_history steady_timers
exec python3 "$ROOT/tests/chaos/chaos.py" "$@"
