jangada_test(quota_unit_test SOURCES quota_test.cc throttle_test.cc user_shares_test.cc LIBS jangada_quotas)
