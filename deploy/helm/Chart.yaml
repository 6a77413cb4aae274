apiVersion: v2
name: jangada
description: A Raft-replicated log that speaks Kafka's protocol and gRPC
type: application
version: 0.7.0
appVersion: "0.7.0"
kubeVersion: ">=1.27.0-0"
