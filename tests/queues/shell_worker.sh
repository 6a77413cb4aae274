#!/usr/bin/env bash
# `jangada queue work` as a worker that writes down what it gets and accepts: see tests/interop/queues.py for how
# this is run. The first argument is the command line's program.
set -euo pipefail

if [[ "$1" == job ]]; then
  note() { echo "$NAME $1 $JANGADA_JOB_PARTITION $JANGADA_JOB_OFFSET" >>"$JOURNAL"; }
  note got
  sleep "${WORK_MS}e-3"
  case "$(cat) $JANGADA_JOB_DELIVERY_COUNT" in
    reject*) exit 65 ;;
    fail* | "retry 1") exit 1 ;;
  esac
  note accepting
  exit 0
fi

# shellcheck disable=SC2016  # the job's shell expands it
SELF="$0" "$1" queue work "$TOPIC" "$TOPIC" --jobs 2 --exec 'bash "$SELF" job' &
read -r
kill $!
wait $!
