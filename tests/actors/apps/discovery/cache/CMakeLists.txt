troupe_test(cache_test
  SOURCES result_cache_test.cpp last_values_test.cpp result_codec_test.cpp result_weight_test.cpp single_flight_test.cpp
          store_pipeline_test.cpp result_cache_warm_test.cpp saved_page_test.cpp warming_test.cpp
          result_cache_model_test.cpp single_flight_model_test.cpp store_pipeline_model_test.cpp
          cache_shard_actor_test.cpp cache_shard_metrics_test.cpp cache_shard_store_test.cpp cache_warmer_actor_test.cpp
          store_link_actor_test.cpp store_link_outage_test.cpp cache_shard_history_test.cpp store_link_history_test.cpp
  LIBRARIES troupe_core_cache troupe_actors_cache)
