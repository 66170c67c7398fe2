# Feeds services and modules from topics of Kafka.
troupe_actor_library(troupe_kafka
  SOURCES client.cpp publisher.cpp group_member.cpp topic_feed.cpp service_handler.cpp kafka_module.cpp
  LIBRARIES troupe_runtime troupe_rdkafka)
