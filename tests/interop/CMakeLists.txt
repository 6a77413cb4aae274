# Stock Kafka clients against real nodes. Debian's are tested with the rest; scripts/setup.sh installs them.
jangada_test(kcat_test SOURCES kcat_test.cc LIBS jangada_integration TIMEOUT 240 LABELS integration)
jangada_test(kcat_groups_test
  SOURCES kcat_groups_test.cc LIBS jangada_integration TIMEOUT 300 LABELS integration)

# The other clients are installed and run by scripts/interop.sh; this tests its parts.
jangada_python_test(interop_test TIMEOUT 60)
