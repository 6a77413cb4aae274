# Backup, restore and tiering with real nodes, stock librdkafka and the stand-in for S3.
foreach(test tiering downloads restore bucket_faults last_copy transactions)
  jangada_python_test(backup_${test}_test FILE ${test}_test.py LABELS integration downloads)
endforeach()
