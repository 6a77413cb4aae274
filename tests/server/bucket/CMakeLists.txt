# The simulator's bucket serves these tests, so it must keep the contract of a real one.
jangada_test(bucket_tests
  SOURCES bucket_state_test.cc chunk_reader_test.cc commit_ledger_test.cc committed_batches_test.cc formats_test.cc
    consumed_records_test.cc pending_commits_test.cc plan_losses_test.cc point_builder_test.cc tiered_partition_test.cc
    ../../storage/objects/object_store_contract_test.cc
  LIBS jangada_sim)
