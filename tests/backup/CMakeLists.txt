# Backup, restore and tiering with real nodes, stock librdkafka and the stand-in for S3.
foreach(test tiering downloads restore bucket_faults last_copy transactions)
  jangada_python_test(backup_${test}_test FILE ../fixture/python_clients.py
    ARGS ${CMAKE_CURRENT_SOURCE_DIR}/${test}_test.py TIMEOUT 900 LABELS integration
    ENVIRONMENT JANGADA_BUILD=${CMAKE_BINARY_DIR})
endforeach()
