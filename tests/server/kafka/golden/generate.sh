#!/usr/bin/env bash
# Makes the golden bytes in this folder anew, with the message classes of kafka-clients (3.9 for versions that
# Kafka 4 dropped; where several have one they must agree). Needs Java 25 and Maven 3.10; no test runs it.
#
#   tests/server/kafka/golden/generate.sh [KEY|heads]...
#
# heads: those of requests and responses. Add a line to the list below when the table in server/kafka/apis.cc gets a
# key or a version.
set -euo pipefail
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"

messages=(
  "0 00_produce 3 13" "1 01_fetch 4 18" "2 02_list_offsets 1 11" "3 03_metadata 0 13"
  "8 08_offset_commit 1 10" "9 09_offset_fetch 1 10" "10 10_find_coordinator 0 6"
  "11 11_join_group 0 9" "12 12_heartbeat 0 4" "13 13_leave_group 0 5" "14 14_sync_group 0 5"
  "15 15_describe_groups 0 6" "16 16_list_groups 0 5"
  "18 18_api_versions 0 5" "19 19_create_topics 0 7" "20 20_delete_topics 0 6" "22 22_init_producer_id 0 5"
  "21 21_delete_records 0 2" "23 23_offset_for_leader_epoch 2 4" "32 32_describe_configs 0 4"
  "33 33_alter_configs 0 2" "35 35_describe_log_dirs 0 5" "37 37_create_partitions 0 3"
  "42 42_delete_groups 0 3"
  "43 43_elect_leaders 0 2" "44 44_incremental_alter_configs 0 1"
  "45 45_alter_partition_reassignments 0 1" "46 46_list_partition_reassignments 0 0"
  "47 47_offset_delete 0 0" "60 60_describe_cluster 0 2" "75 75_describe_topic_partitions 0 0"
  "17 17_sasl_handshake 0 1" "36 36_sasl_authenticate 0 2" "48 48_describe_client_quotas 0 1"
  "49 49_alter_client_quotas 0 1"
  "29 29_describe_acls 0 3" "30 30_create_acls 0 3" "31 31_delete_acls 0 3"
  "50 50_describe_user_scram_credentials 0 0" "51 51_alter_user_scram_credentials 0 0"
  "24 24_add_partitions_to_txn 0 3" "25 25_add_offsets_to_txn 0 4" "26 26_end_txn 0 5"
  "27 27_write_txn_markers 1 2" "28 28_txn_offset_commit 0 6" "61 61_describe_producers 0 0"
  "65 65_describe_transactions 0 0" "66 66_list_transactions 0 2"
  "55 55_describe_quorum 0 2" "76 76_share_group_heartbeat 1 1"
  "68 68_consumer_group_heartbeat 0 1" "69 69_consumer_group_describe 0 1"
  "34 34_alter_replica_log_dirs 0 2" "74 74_list_config_resources 0 1"
  "77 77_share_group_describe 1 1" "78 78_share_fetch 1 2" "79 79_share_acknowledge 1 2"
  "90 90_describe_share_group_offsets 0 1" "91 91_alter_share_group_offsets 0 0" "92 92_delete_share_group_offsets 0 0"
  "heads heads 0 2"
)
releases=(3.9.1 4.1.0 4.4.0)

work="$(mktemp -d)"
trap 'rm -rf "$work"' EXIT
for release in "${releases[@]}"; do
  mkdir -p "$work/$release"
  cat >"$work/$release/pom.xml" <<POM
<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0</modelVersion>
<groupId>golden</groupId><artifactId>golden</artifactId><version>1</version><dependencies><dependency>
<groupId>org.apache.kafka</groupId><artifactId>kafka-clients</artifactId><version>$release</version>
</dependency></dependencies></project>
POM
  mvn -q -B -f "$work/$release/pom.xml" dependency:copy-dependencies -DoutputDirectory="$work/$release/lib"
  javac -d "$work/$release" -cp "$work/$release/lib/*" "$here/Generate.java"
done

for message in "${messages[@]}"; do
  read -r key name first last <<<"$message"
  [[ $# == 0 || " $* " == *" $key "* ]] || continue
  for release in "${releases[@]}"; do
    java -cp "$work/$release:$work/$release/lib/*" Generate "$key" "$first" "$last"
  done | sort -u >"$work/lines"
  twice="$(cut -d' ' -f1-3 "$work/lines" | uniq -d)"
  [[ -z "$twice" ]] || { echo "generate: the releases differ in $name: $twice" >&2; exit 1; }
  what="key $key"
  [[ "$key" != heads ]] || what="the heads of requests and responses"
  {
    echo "# Golden bytes of $what, made by generate.sh with kafka-clients ${releases[*]}."
    cat "$work/lines"
  } >"$here/$name.txt"
  echo "$name: $(wc -l <"$work/lines") vectors"
done
