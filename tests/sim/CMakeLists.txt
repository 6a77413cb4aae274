# The simulator: whole nodes in virtual time.
find_package(CLI11 REQUIRED)
find_package(spdlog REQUIRED)
find_package(RocksDB REQUIRED)

jangada_library(jangada_sim
  SOURCES absences.cc cluster.cc committed_reader.cc committed_reads.cc compacted_log.cc compaction_watch.cc compaction_workload.cc
    consumer.cc dead_nodes.cc disk.cc family_handles.cc disk_replacement.cc disk_segments.cc driver.cc executor.cc ghost_machines.cc
    group_member.cc group_member_commits.cc group_member_consumer.cc group_member_reads.cc group_watch.cc group_workload.cc growth.cc
    job_feeder.cc job_worker.cc kafka_probe.cc key_order_watch.cc keyed_reader.cc keyed_writer.cc last_copy_run.cc last_copy_writer.cc lasting_faults.cc
    leader_prober.cc machines.cc metadata_client.cc mirror_workload.cc needless_checkpoints.cc nemesis.cc network.cc
    node.cc node_dialing.cc node_network.cc offset_race.cc operators.cc original_entries.cc
    outage.cc outage_plan.cc outage_victims.cc overload_run.cc partition_producer.cc partition_producer_kafka.cc
    pipeline_member.cc queue_progress.cc queue_watch.cc remade_jobs.cc queue_workload.cc
    raft_checker.cc raft_cleaning.cc raft_observer.cc raft_promises.cc raft_queries.cc rot.cc routes.cc
    rule_checker.cc run.cc scenes.cc swarm.cc swarm_queries.cc
    transaction_bystanders.cc transaction_calls.cc transaction_calls_kafka.cc transaction_watch.cc
    transaction_workload.cc transactional_producer.cc transactional_producer_end.cc transactional_program.cc world.cc
  PUBLIC jangada_cleaner jangada_node_services jangada_wire jangada_record_batch jangada_history jangada_kafka_protocol
  PRIVATE jangada_proto jangada_visible_batches RocksDB::rocksdb-shared jangada_log)

# Its bucket. A run and these parts use each other.
jangada_library(jangada_sim_bucket
  SOURCES bucket/archive_reader.cc bucket/backup_model.cc bucket/bucket_plan.cc bucket/bucket_workload.cc bucket/chain.cc
    bucket/chain_task.cc bucket/complete_until.cc bucket/lost_objects.cc bucket/point_transactions.cc bucket/point_watch.cc
    bucket/restore_scene.cc bucket/restored_state.cc bucket/sim_bucket.cc
  PUBLIC jangada_sim
  PRIVATE jangada_log)
target_link_libraries(jangada_sim PUBLIC jangada_sim_bucket)

add_library(jangada_sim_main OBJECT main.cc)
target_link_libraries(jangada_sim_main PRIVATE jangada_options jangada_test_options jangada_sim CLI11::CLI11 spdlog::spdlog)
add_executable(sim $<TARGET_OBJECTS:jangada_sim_main>)
target_link_libraries(sim PRIVATE jangada_options jangada_sim)

# The same worlds every time: a sample by default, and more with --all. Sanitizers make each several times as slow.
set(seeds 120)
if(JANGADA_ASAN)
  set(seeds 60)
endif()
jangada_command_test(sim_sample_test COMMAND sim --seeds 4 --jobs 1 LABELS slow)
jangada_command_test(sim_test COMMAND sim --seeds ${seeds} --jobs 2 LABELS extended LONG)
set_tests_properties(sim_test PROPERTIES PROCESSORS 2)

# Worlds in which every copy of some entries is damaged.
jangada_command_test(sim_last_copies_sample_test COMMAND sim --last-copies --seeds 12 LABELS slow)
jangada_command_test(sim_last_copies_test COMMAND sim --last-copies --seeds ${seeds} LABELS extended)

# Some worlds from far beyond those. Almost any change makes a seed draw another run, so none stands for a certain situation.
foreach(seed 9072 2700058 2701031 81234750)
  jangada_command_test(sim_seed_${seed}_test COMMAND sim --seed ${seed} LABELS slow)
endforeach()

# A world in which an overload passes on narrow links.
jangada_command_test(sim_overload_test COMMAND sim --seed 23 LABELS slow)

# What slow disks and links cost a record, who leads, and whom a node admits while it only learns the controller's log.
jangada_test(sim_tests SOURCES leadership_test.cc learner_test.cc pace_test.cc LIBS jangada_sim LABELS slow)

# What clients saw is a history that another judge can read: nothing that the simulator knows beside it is needed.
jangada_command_test(sim_history_test LABELS slow COMMAND bash -c
  "file=$(mktemp) && trap 'rm -f \"$file\"' EXIT && '$<TARGET_FILE:sim>' --seed 11 --history \"$file\" && '$<TARGET_FILE:check_history>' \"$file\"")

# The mutation smoke test: the same simulator with some files of the product taken from copies with seeded bugs, of which one weakens a
# quorum, and two put a whole cluster out of reach after everyday events. They must be killed, or the simulator has gone
# blind. (The objects come before the libraries, which then give no second ones.) All the seeded bugs: scripts/sim.sh --mutants.
set(canaries quorum-of-the-living=raft/repair.cc missing-log-taken-for-new=storage/data_folder.cc
  seed-nodes-alone-are-dialed=server/node/peers/peer_directory.cc)
set(canary_folder ${CMAKE_CURRENT_BINARY_DIR}/canary)
foreach(canary_with_file ${canaries})
  string(REPLACE "=" ";" canary_with_file ${canary_with_file})
  list(GET canary_with_file 0 canary)
  list(GET canary_with_file 1 file)
  add_custom_command(OUTPUT ${canary_folder}/${file}
    COMMAND python3 ${CMAKE_SOURCE_DIR}/scripts/lib/mutants.py patch ${canary} ${canary_folder} ${file}
    DEPENDS ${CMAKE_SOURCE_DIR}/${file} ${CMAKE_SOURCE_DIR}/scripts/lib/mutants.py
      ${CMAKE_CURRENT_SOURCE_DIR}/mutants/${canary}.txt
    COMMENT "Putting in the seeded bug ${canary}" VERBATIM)
  list(APPEND canary_files ${canary_folder}/${file})
  set(hunt python3 ${CMAKE_SOURCE_DIR}/scripts/lib/mutants.py run --sim $<TARGET_FILE:sim_canary> --only ${canary}
    --jobs 1 --max-seeds 100)
  jangada_command_test(sim_canary_${canary}_test COMMAND ${hunt} --calm-seeds 0 LABELS slow)
  # This one also checks that worlds without faults pass with the bug.
  jangada_command_test(sim_canary_${canary}_calm_test COMMAND ${hunt} LABELS extended)
endforeach()
add_executable(sim_canary ${canary_files} $<TARGET_OBJECTS:jangada_sim_main>)
target_link_libraries(sim_canary PRIVATE jangada_options jangada_sim)
jangada_cold(sim_canary jangada_std_headers)
add_dependencies(default_tests sim sim_canary)

# Every seeded bug still has its place in the product.
jangada_command_test(mutants_apply_test COMMAND python3 ${CMAKE_SOURCE_DIR}/scripts/lib/mutants.py check)
