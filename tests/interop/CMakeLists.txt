# Stock Kafka clients against real nodes. Debian's are tested with the rest; scripts/setup.sh installs them.
jangada_test(interop_tests
  SOURCES kcat_groups_test.cc kcat_test.cc
  LIBS jangada_integration
  LABELS integration)

# The other clients are installed and run by scripts/interop.sh; this tests its parts.
jangada_python_test(interop_test)
