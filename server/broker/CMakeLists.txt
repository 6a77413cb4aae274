# What every API calls, and the replicas of this node behind it.
jangada_library(jangada_broker
  SOURCES give_up.cc handover_wait.cc idle_partitions.cc internal_topic.cc local_broker.cc local_groups.cc local_mirrors.cc local_transactions.cc partition_access.cc
    partition_calls.cc replica_manager.cc replica_survey.cc replica_totals.cc shard_replicas.cc transaction_router.cc
    local_queues.cc queue_calls.cc queue_coordinator.cc queue_router.cc
  PUBLIC jangada_config jangada_controller jangada_groups jangada_partition jangada_transactions
  PRIVATE jangada_log jangada_queue_messages)

# The values of queues as Protobuf's messages, for the calls between nodes and for the gRPC API.
jangada_library(jangada_queue_messages COLD SOURCES queue_messages.cc PUBLIC jangada_base jangada_messages)
