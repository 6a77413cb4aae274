#!/usr/bin/env bash
# Kafka's own command-line tools at their everyday work: see tests/interop/interop.py for how this is run.
# KAFKA_LIB names the folder with their jars. What each prints is looked at, not only how it ends, and goes to the
# file that TRANSCRIPT names.
set -euo pipefail

scratch="$(mktemp -d)"
member=""  # a consumer or a producer that runs beside the tools
trap 'rm -rf "$scratch"; [[ -z "$member" ]] || kill "$member" 2>/dev/null || true' EXIT

fail() {
  echo "$*" >&2
  exit 1
}

# $1: a line
note() { [[ -z "${TRANSCRIPT:-}" ]] || printf '%s\n' "$1" >>"$TRANSCRIPT"; }

# All topics of a run of interop.py end in its number, before any suffix.
without_other_clients() { awk -v run="-${TOPIC##*-}" -v own="$TOPIC" '!index($0, run) || index($0, own)'; }

# $1: the name of the tool's script in Kafka; $2: its class; the rest are its words
tool() {
  local status=0
  java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Xshare:auto -cp "$KAFKA_LIB/*" "${@:2}" >"$scratch/out" 2>"$scratch/err" || status=$?
  note "$(printf '$ %s' "$1" && printf ' %q' "${@:3}")"
  note "$(without_other_clients <"$scratch/out" | head -n 12 | cut -c 1-200)"
  ((status == 0)) || fail "$1: $(tail -n 1 "$scratch/err") $(tail -n 1 "$scratch/out")"
  cat "$scratch/out"
}
# JAVA_PROPERTIES is set for a closed cluster: see tests/interop/secured.py.
at_cluster() { tool "$1" "$2" --bootstrap-server "$BOOTSTRAP" ${JAVA_PROPERTIES:+--command-config "$JAVA_PROPERTIES"} "${@:3}"; }
acls() { at_cluster kafka-acls org.apache.kafka.tools.AclCommand "$@"; }
topics() { at_cluster kafka-topics org.apache.kafka.tools.TopicCommand "$@"; }
configs() { at_cluster kafka-configs org.apache.kafka.tools.ConfigCommand "$@"; }
groups() { at_cluster kafka-consumer-groups org.apache.kafka.tools.consumer.group.ConsumerGroupCommand "$@"; }
share_groups() { at_cluster kafka-share-groups org.apache.kafka.tools.consumer.group.ShareGroupCommand "$@"; }
offsets() { at_cluster kafka-get-offsets org.apache.kafka.tools.GetOffsetShell "$@"; }
reassign() { at_cluster kafka-reassign-partitions org.apache.kafka.tools.reassign.ReassignPartitionsCommand "$@"; }
elect() { at_cluster kafka-leader-election org.apache.kafka.tools.LeaderElectionCommand "$@"; }
features() { at_cluster kafka-features org.apache.kafka.tools.FeatureCommand "$@"; }
quorum() { at_cluster kafka-metadata-quorum org.apache.kafka.tools.MetadataQuorumCommand "$@"; }
cluster() { tool kafka-cluster org.apache.kafka.tools.ClusterTool "$@" --bootstrap-server "$BOOTSTRAP"; }
transactions() { at_cluster kafka-transactions org.apache.kafka.tools.TransactionsCommand "$@"; }

# $1: an extended regular expression that a line of the output must match
says() {
  local out
  out="$(cat)"
  grep -Eq -- "$1" <<<"$out" || fail "nothing like '$1' in: $(tr '\n\t' '| ' <<<"$out" | head -c 400)"
}
# $1: one that no line may match
says_not() {
  local out
  out="$(cat)"
  ! grep -Eq -- "$1" <<<"$out" || fail "something like '$1' in: $(tr '\n\t' '| ' <<<"$out" | head -c 400)"
}

# $1: the exception or the words that a tool must end with; the rest: the tool and its words
refused() {
  ! ("${@:2}") >/dev/null 2>&1 || fail "not refused: ${*:2}"
  cat "$scratch/out" "$scratch/err" | says "$1"
}
# The user that is named like the topic, in place of the administrator.
as_user() { JAVA_PROPERTIES="$USER_PROPERTIES" "$@"; }

create() { topics --create --topic "$TOPIC" --partitions "$1" --replication-factor 3 | says "Created topic"; }
produce() {
  tool kafka-producer-perf-test org.apache.kafka.tools.ProducerPerformance --topic "$TOPIC" --num-records "$1" --record-size 100 \
    --throughput -1 --producer-props bootstrap.servers="$BOOTSTRAP" "${@:2}"
}
work() {
  at_cluster kafka-console-share-consumer org.apache.kafka.tools.consumer.ConsoleShareConsumer --topic "$TOPIC" --group "$TOPIC" \
    --formatter-property print.offset=true --formatter-property print.delivery=true "$@"
}
reset() { groups --group "$TOPIC" --reset-offsets "$@"; }

note "### $1"
case "$1" in
  tools-topics)
    create 2
    topics --create --if-not-exists --topic "$TOPIC" --partitions 2 --replication-factor 3 >/dev/null
    topics --list | says "^$TOPIC\$"
    topics --list --exclude-internal | says_not "^__consumer_offsets\$"
    topics --describe --topic "$TOPIC" | says "PartitionCount: 2.*ReplicationFactor: 3"
    topics --describe --topic "$TOPIC" --under-replicated-partitions | says_not "Partition: "
    topics --describe --topic "$TOPIC" --unavailable-partitions | says_not "Partition: "
    topics --describe --topic "$TOPIC" --under-min-isr-partitions | says_not "Partition: "
    topics --alter --topic "$TOPIC" --partitions 4 >/dev/null
    topics --describe --topic "$TOPIC" | says "Partition: 3.*Leader: [123].*Isr: [123],[123],[123]"
    topics --create --topic "$TOPIC-set" --partitions 1 --replication-factor 1 --config retention.ms=86400000 | says "Created topic"
    topics --describe --topics-with-overrides | says "$TOPIC-set.*retention.ms=86400000"
    topics --delete --topic "$TOPIC-set" >/dev/null
    topics --delete --topic "$TOPIC" >/dev/null
    topics --delete --if-exists --topic "$TOPIC" >/dev/null
    topics --list | says_not "^$TOPIC\$"
    ;;
  tools-configs)
    create 1
    configs --alter --entity-type topics --entity-name "$TOPIC" --add-config retention.ms=86400000,max.message.bytes=2000000 |
      says "Completed updating config"
    configs --describe --entity-type topics --entity-name "$TOPIC" | says "retention.ms=86400000"
    configs --describe --entity-type topics --entity-name "$TOPIC" --all | says "cleanup.policy=delete"
    configs --alter --entity-type topics --entity-name "$TOPIC" --delete-config retention.ms | says "Completed updating config"
    configs --describe --entity-type topics --entity-name "$TOPIC" | says_not "retention.ms=86400000"
    configs --describe --entity-type brokers --entity-name 1 --all | says "log.retention|default.replication.factor|num.partitions"
    whom=(--entity-type users --entity-default --entity-type clients --entity-name "$TOPIC")
    configs --alter "${whom[@]}" --add-config producer_byte_rate=5000000,consumer_byte_rate=1024 | says "Completed updating default config"
    configs --describe "${whom[@]}" | says "default user-principal, client-id '$TOPIC' are .*producer_byte_rate=5000000"
    configs --alter "${whom[@]}" --delete-config producer_byte_rate,consumer_byte_rate | says "Completed updating default config"
    configs --describe "${whom[@]}" | says_not "byte_rate"
    ;;
  tools-groups)
    create 2
    produce 20000 | says "20000 records sent"  # in so many batches that both partitions get some
    reset --to-earliest --topic "$TOPIC" --execute | says "$TOPIC +[01] +0"
    groups --list | says "^$TOPIC\$"
    groups --list --state | says "^$TOPIC +Empty"
    groups --describe --group "$TOPIC" | says "$TOPIC +$TOPIC +0 +0 +[0-9]+ +[0-9]+"
    groups --describe --group "$TOPIC" --state | says "$TOPIC .*Empty +0"
    groups --describe --group "$TOPIC" --members >/dev/null
    groups --describe --all-groups | says "$TOPIC +$TOPIC +1 "
    reset --to-offset 10 --topic "$TOPIC:0" --dry-run | says "$TOPIC +0 +10"
    reset --to-offset 10 --topic "$TOPIC:0" --execute | says "$TOPIC +0 +10"
    reset --shift-by -3 --topic "$TOPIC:0" --execute | says "$TOPIC +0 +7"
    reset --to-current --all-topics --export --dry-run >"$scratch/plan.csv"
    says "$TOPIC\"?,0,7" <"$scratch/plan.csv"
    reset --to-datetime 2020-01-01T00:00:00.000 --topic "$TOPIC" --execute | says "$TOPIC +0 +0"
    reset --by-duration PT1H --topic "$TOPIC" --execute | says "$TOPIC +0 +0"
    reset --from-file "$scratch/plan.csv" --execute | says "$TOPIC +0 +7"
    reset --to-latest --topic "$TOPIC" --execute >/dev/null
    groups --describe --group "$TOPIC" | says "$TOPIC +$TOPIC +0 +[0-9]+ +[0-9]+ +0 "
    groups --delete-offsets --group "$TOPIC" --topic "$TOPIC:1" | says "Successful|$TOPIC +1"
    groups --describe --group "$TOPIC" | says_not "$TOPIC +$TOPIC +1 "
    groups --delete --group "$TOPIC" | says "successful"
    groups --list | says_not "^$TOPIC\$"
    ;;
  tools-offsets)
    create 1
    produce 100 | says "100 records sent"
    offsets --topic "$TOPIC" | says "^$TOPIC:0:100\$"
    offsets --topic "$TOPIC" --partitions 0 --time latest | says "^$TOPIC:0:100\$"
    offsets --topic-partitions "$TOPIC:0" --time earliest | says "^$TOPIC:0:0\$"
    offsets --topic "$TOPIC" --time -2 | says "^$TOPIC:0:0\$"
    offsets --topic "$TOPIC" --time max-timestamp | says "^$TOPIC:0:[0-9]+\$"
    offsets --topic "$TOPIC" --time -3 | says "^$TOPIC:0:[0-9]+\$"
    offsets --topic "$TOPIC" --time 1500000000000 | says "^$TOPIC:0:0\$"
    offsets --topic "$TOPIC" --time earliest-local | says "^$TOPIC:0:0\$"
    offsets --exclude-internal-topics | says "^$TOPIC:0:100\$"
    ;;
  tools-moves)
    topics --create --topic "$TOPIC" --replica-assignment 1:2 | says "Created topic"
    echo "{\"version\": 1, \"topics\": [{\"topic\": \"$TOPIC\"}]}" >"$scratch/topics.json"
    reassign --topics-to-move-json-file "$scratch/topics.json" --broker-list 2,3 --generate | says "\"replicas\":\[[23],[23]\]"
    echo "{\"version\": 1, \"partitions\": [{\"topic\": \"$TOPIC\", \"partition\": 0, \"replicas\": [3, 1]}]}" >"$scratch/moves.json"
    reassign --reassignment-json-file "$scratch/moves.json" --execute | says "Successfully started partition reassignment"
    until TRANSCRIPT="" reassign --reassignment-json-file "$scratch/moves.json" --verify | grep "is completed" >/dev/null; do :; done
    reassign --reassignment-json-file "$scratch/moves.json" --verify | says "is completed"
    reassign --list | says "No partition reassignments found|Current partition reassignments"
    topics --describe --topic "$TOPIC" | says "Replicas: 3,1"
    elect --election-type preferred --topic "$TOPIC" --partition 0 | says "Successfully completed|Valid replica already elected"
    topics --describe --topic "$TOPIC" | says "Leader: 3"
    echo "{\"version\": 1, \"partitions\": [{\"topic\": \"$TOPIC\", \"partition\": 0, \"replicas\": [3, 1, 2]}]}" >"$scratch/more.json"
    reassign --reassignment-json-file "$scratch/more.json" --execute | says "Successfully started partition reassignment"
    until TRANSCRIPT="" reassign --reassignment-json-file "$scratch/more.json" --verify | grep "is completed" >/dev/null; do :; done
    topics --describe --topic "$TOPIC" | says "ReplicationFactor: 3"
    elect --election-type preferred --all-topic-partitions >/dev/null  # it names only those that it had to elect
    ;;
  tools-perf)
    create 3
    produce 20000 | says "20000 records sent"
    produce 1000 acks=1 compression.type=lz4 linger.ms=5 | says "1000 records sent"
    tool kafka-consumer-perf-test org.apache.kafka.tools.ConsumerPerformance --bootstrap-server "$BOOTSTRAP" --topic "$TOPIC" \
      --num-records 20000 | says ", 2[01]000, |, 20[0-9]{3}, "
    tool kafka-consumer-perf-test org.apache.kafka.tools.ConsumerPerformance --bootstrap-server "$BOOTSTRAP" --topic "$TOPIC" \
      --num-records 5000 --group "$TOPIC" --show-detailed-stats --reporting-interval 100 --hide-header >/dev/null
    ;;
  tools-verifiable)
    create 2
    tool kafka-verifiable-producer org.apache.kafka.tools.VerifiableProducer --bootstrap-server "$BOOTSTRAP" --topic "$TOPIC" \
      --max-messages 500 --acks -1 | says '"acked":500'
    tool kafka-verifiable-consumer org.apache.kafka.tools.VerifiableConsumer --bootstrap-server "$BOOTSTRAP" --topic "$TOPIC" \
      --group-id "$TOPIC" --reset-policy earliest --max-messages 500 | says '"name":"offsets_committed".*"success":true'
    groups --describe --group "$TOPIC" | says "$TOPIC +$TOPIC +[01] +[0-9]+ +[0-9]+ +0 "
    java -cp "$KAFKA_LIB/*" org.apache.kafka.tools.VerifiableConsumer --bootstrap-server "$BOOTSTRAP" --topic "$TOPIC" \
      --group-id "$TOPIC" >/dev/null 2>&1 &
    member=$!
    until TRANSCRIPT="" groups --describe --group "$TOPIC" --state | grep "Stable" >/dev/null; do kill -0 "$member"; done
    groups --describe --group "$TOPIC" --state | says "Stable +1"
    groups --describe --group "$TOPIC" --members --verbose | says "$TOPIC .* 2 .*$TOPIC(:|\\()0,1"
    groups --describe --group "$TOPIC" | says "$TOPIC +$TOPIC +1 .*127.0.0.1"
    kill "$member" && wait "$member" || true
    groups --describe --group "$TOPIC" --state | says "Empty +0"
    ;;
  tools-transactions)
    create 1
    tool kafka-producer-perf-test org.apache.kafka.tools.ProducerPerformance --topic "$TOPIC" --num-records 10 --record-size 100 \
      --throughput -1 --transactional-id "$TOPIC-done" --transaction-duration-ms 600000 --bootstrap-server "$BOOTSTRAP" |
      says "10 records sent"
    # This producer dies in its first transaction, which begins behind ten records and their marker.
    java -XX:TieredStopAtLevel=1 -cp "$KAFKA_LIB/*" org.apache.kafka.tools.ProducerPerformance --topic "$TOPIC" --num-records 10000 \
      --record-size 100 --throughput 5 --transactional-id "$TOPIC-open" --transaction-duration-ms 600000 \
      --bootstrap-server "$BOOTSTRAP" --command-property transaction.timeout.ms=600000 >/dev/null 2>&1 &
    member=$!
    partition=(--topic "$TOPIC" --partition 0)
    until TRANSCRIPT="" transactions describe-producers "${partition[@]}" | grep -E "\s11\s*\$" >/dev/null; do kill -0 "$member"; done
    kill -KILL "$member" && wait "$member" 2>/dev/null || true
    transactions list >"$scratch/listed"
    says "^$TOPIC-done\s+[123]\s+[0-9]+\s+CompleteCommit" <"$scratch/listed"
    says "^$TOPIC-open\s+[123]\s+[0-9]+\s+Ongoing" <"$scratch/listed"
    producer="$(awk -v id="$TOPIC-open" '$1 == id { print $3 }' "$scratch/listed")"
    transactions list --transactional-id-pattern "$TOPIC-o.*" >"$scratch/matching"
    says "^$TOPIC-open\s" <"$scratch/matching"
    says_not "^$TOPIC-done\s" <"$scratch/matching"
    transactions list --duration-filter 1 | says "^$TOPIC-open\s"
    transactions list --duration-filter 3600000 | says_not "^$TOPIC-open\s"
    transactions describe --transactional-id "$TOPIC-open" | says "$TOPIC-open\s+$producer\s+[0-9]+\s+Ongoing\s+600000\s.*$TOPIC-0"
    transactions describe-producers "${partition[@]}" | says "^$producer\s.*\s11\s*\$"
    # However old the transaction is, it does not hang: its coordinator knows it.
    transactions find-hanging "${partition[@]}" --max-transaction-timeout 0 >"$scratch/hanging"
    says "^Topic\s+Partition\s+ProducerId" <"$scratch/hanging"
    says_not "$TOPIC" <"$scratch/hanging"
    for node in 1 2 3; do  # Two of them are followers.
      transactions describe-producers "${partition[@]}" --broker-id "$node" | says "^$producer\s.*\s11\s*\$"
      transactions find-hanging --broker-id "$node" --max-transaction-timeout 0 | says_not "$TOPIC"
    done
    transactions abort "${partition[@]}" --start-offset 11 >/dev/null
    until TRANSCRIPT="" transactions describe --transactional-id "$TOPIC-open" | grep "CompleteAbort" >/dev/null; do :; done
    transactions describe-producers "${partition[@]}" | says "^$producer\s.*\sNone\s*\$"
    transactions forceTerminateTransaction --transactionalId "$TOPIC-done" >/dev/null
    transactions describe --transactional-id "$TOPIC-done" | says "\sEmpty\s"
    refused "the ID could not be found" transactions describe --transactional-id "$TOPIC-none"
    ;;
  tools-cluster)
    features describe >"$scratch/features"
    says "transaction.version\s.*FinalizedVersionLevel: 2" <"$scratch/features"
    says "group.version\s.*FinalizedVersionLevel: 1" <"$scratch/features"
    says "share.version\s.*FinalizedVersionLevel: 2" <"$scratch/features"
    quorum describe --status >"$scratch/quorum"
    says "^LeaderId: +[123]\$" <"$scratch/quorum"
    says '^CurrentVoters: .*("id": [123].*PEER://.*){3}' <"$scratch/quorum"
    quorum describe --replication --human-readable | says "^[123]\s.*ms ago.*Follower"
    cluster cluster-id | says "Cluster ID: $(sed -n 's/^ClusterId: *//p' "$scratch/quorum")"
    cluster list-endpoints --include-fenced-brokers | says "^3\s+127.0.0.1\s.*unfenced"
    refused "does not support UPDATE_FEATURES" features downgrade --feature transaction.version=1
    ;;
  tools-queues)
    create 1
    produce 10 | says "10 records sent"
    queue=(--group "$TOPIC")
    configs --alter "${queue[@]}" --add-config share.auto.offset.reset=earliest,share.delivery.count.limit=2 | says "Completed"
    configs --describe "${queue[@]}" | says "share.delivery.count.limit=2 "
    refused "share.record.lock.duration.ms must be" configs --alter "${queue[@]}" --add-config share.record.lock.duration.ms=5
    work --max-messages 10 --release | says "^Offset:9\s+Delivery:1\s"
    work --max-messages 10 | says "^Offset:9\s+Delivery:2\s"
    configs --alter "${queue[@]}" --delete-config share.delivery.count.limit | says "Completed"
    configs --describe "${queue[@]}" --all | says "share.delivery.count.limit=5 "
    share_groups --list --state | says "^$TOPIC +Empty"
    at_cluster kafka-groups org.apache.kafka.tools.GroupsCommand --list | says "^$TOPIC +Share +share"
    groups --list | says_not "^$TOPIC\$"
    share_groups --describe "${queue[@]}" | says "^$TOPIC +$TOPIC +0 +10 +0"
    share_groups --reset-offsets "${queue[@]}" --topic "$TOPIC" --to-earliest --dry-run | says "$TOPIC +0 +0"
    share_groups --reset-offsets "${queue[@]}" --topic "$TOPIC:0" --to-offset 7 --execute | says "$TOPIC +0 +7"
    share_groups --describe "${queue[@]}" | says "^$TOPIC +$TOPIC +0 +7 +3"
    work --max-messages 3 --reject | says "^Offset:7\s+Delivery:1\s"
    share_groups --reset-offsets "${queue[@]}" --all-topics --to-datetime 2020-01-01T00:00:00.000 --execute | says "$TOPIC +0 +0"
    java -XX:TieredStopAtLevel=1 -cp "$KAFKA_LIB/*" org.apache.kafka.tools.consumer.ConsoleShareConsumer \
      --bootstrap-server "$BOOTSTRAP" --topic "$TOPIC" "${queue[@]}" >/dev/null 2>&1 &
    member=$!
    until TRANSCRIPT="" share_groups --describe "${queue[@]}" | grep -E " 0 +10 +0" >/dev/null; do kill -0 "$member"; done
    share_groups --describe "${queue[@]}" --state | says "Stable +1"
    share_groups --describe "${queue[@]}" --members --verbose | says "^$TOPIC .*127.0.0.1.* $TOPIC:0"
    (share_groups --delete "${queue[@]}") >/dev/null 2>&1 || true
    cat "$scratch/out" "$scratch/err" | says "GroupNotEmptyException|not EMPTY"
    kill "$member" && wait "$member" || true
    share_groups --delete-offsets "${queue[@]}" --topic "$TOPIC" | says "^$TOPIC +Successful"
    share_groups --describe "${queue[@]}" | says "has no offset information"
    share_groups --delete "${queue[@]}" | says "successful"
    share_groups --list | says_not "^$TOPIC\$"
    ;;
  tools-lacking)
    : >"$scratch/empty.properties"
    refused "does not support CREATE_DELEGATION_TOKEN" at_cluster kafka-delegation-tokens org.apache.kafka.tools.DelegationTokenCommand \
      --create --max-life-time-period -1 --command-config "$scratch/empty.properties"
    ;;
  tools-users)
    user=(--entity-type users --entity-name "$TOPIC")
    configs --alter "${user[@]}" --add-config "SCRAM-SHA-512=[iterations=8192,password=$USER_PASSWORD]" | says "Completed"
    configs --describe "${user[@]}" | says "$TOPIC.*SCRAM-SHA-512=iterations=8192"
    configs --describe --entity-type users | says "$TOPIC.*SCRAM-SHA-512"
    refused ClusterAuthorizationException as_user configs --alter "${user[@]}" --delete-config SCRAM-SHA-512
    configs --alter "${user[@]}" --delete-config SCRAM-SHA-512 | says "Completed"
    refused SaslAuthenticationException as_user topics --list
    ;;
  tools-acls)
    create 1
    as_user topics --list | says_not "$TOPIC"
    acls --add --allow-principal "User:$TOPIC" --producer --consumer --topic "$TOPIC" --group "$TOPIC" \
      --resource-pattern-type prefixed | says "Adding ACLs"
    acls --add --deny-principal "User:$TOPIC" --deny-host 127.0.0.1 --operation All --topic "$TOPIC-denied" | says "Adding ACLs"
    acls --list --topic "$TOPIC-denied" --resource-pattern-type match >"$scratch/listed"
    says "User:$TOPIC, host=\*, operation=WRITE, permissionType=ALLOW" <"$scratch/listed"
    says "User:$TOPIC, host=127.0.0.1, operation=ALL, permissionType=DENY" <"$scratch/listed"
    as_user topics --create --topic "$TOPIC-own" | says "Created topic"
    refused TopicAuthorizationException as_user topics --create --topic "$TOPIC-denied"
    refused ClusterAuthorizationException as_user acls --list
    acls --remove --force --topic "$TOPIC" --resource-pattern-type prefixed >/dev/null
    as_user topics --list | says_not "$TOPIC"
    ;;
  member) # see tests/interop/hindered_reads.py
    java -XX:TieredStopAtLevel=1 -cp "$KAFKA_LIB/*" org.apache.kafka.tools.consumer.ConsoleConsumer \
      --bootstrap-server "$BOOTSTRAP" --topic "$TOPIC" --from-beginning | sed -u 's/^/got /'
    ;;
  *) fail "no such feature: $1" ;;
esac
