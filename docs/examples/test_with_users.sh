#!/usr/bin/env bash
# Creates a user and its rights, and tests a Kafka client as that user. Run it with jangada on the PATH:
#
#   jangada dev --kafka-port 9092 --set security.authentication=true --set security.acls=true \
#     --set kafka.protocol=SASL_PLAINTEXT -- docs/examples/test_with_users.sh
set -euo pipefail

jangada topic create orders
echo alice-secret | jangada user create alice --new-password-file -
jangada acl allow alice --producer --topic orders
echo '2 apples' | kcat -b "$KAFKA_BOOTSTRAP_SERVERS" -P -t orders -X security.protocol=SASL_PLAINTEXT \
  -X sasl.mechanism=SCRAM-SHA-512 -X sasl.username=alice -X sasl.password=alice-secret

[[ $(jangada consume orders) == '2 apples' ]]
echo passed
