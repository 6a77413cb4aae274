# Quotas as values, for the controller, and the accounts of a node's clients, for its APIs: see throttle.h.
jangada_library(jangada_quotas SOURCES fetch_downloads.cc quota.cc throttle.cc user_shares.cc PUBLIC jangada_base)
