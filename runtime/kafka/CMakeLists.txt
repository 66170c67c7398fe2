# Feeds services and modules from topics of Kafka.
troupe_actor_library(troupe_kafka
  SOURCES client.cpp publisher.cpp group_member.cpp topic_feed.cpp service_handler.cpp kafka_module.cpp
  LIBRARIES troupe_runtime troupe_rdkafka)
troupe_optimize_less(troupe_kafka)
set_target_properties(troupe_kafka PROPERTIES UNITY_BUILD_BATCH_SIZE 6)
