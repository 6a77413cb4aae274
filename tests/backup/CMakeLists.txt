# Backup, restore and tiering with real nodes, stock librdkafka and the stand-in for S3.
foreach(test tiering downloads restore bucket_faults last_copy transactions survivors tails unfit_store skips)
  jangada_python_test(backup_${test}_test FILE ${test}_test.py LABELS integration downloads)
endforeach()

add_executable(surviving_program surviving_program.cc)
target_link_libraries(surviving_program PRIVATE jangada_options jangada_client)
jangada_cold(surviving_program jangada_std_headers)
