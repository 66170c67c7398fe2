# What runs before and after each call of a service or a stage. It needs no CAF.
troupe_library(troupe_interceptors
  SOURCES chain.cpp call_table.cpp kept_responses.cpp limits.cpp response_cache.cpp response_shard.cpp shared_tier.cpp
          validate.cpp validators.cpp
  LIBRARIES troupe_core_resilience prometheus-cpp::core OpenSSL::Crypto)
