jangada_test(quotas_tests
  SOURCES quota_test.cc throttle_test.cc user_shares_test.cc
  LIBS jangada_quotas)
