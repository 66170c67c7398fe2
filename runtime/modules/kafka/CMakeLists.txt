# Feeds services, pipelines and modules from topics of Kafka, and writes to topics.
troupe_actor_library(troupe_kafka
  SOURCES client.cpp recall.cpp publisher.cpp group_member.cpp topic_reader.cpp feeds.cpp kafka_module.cpp
  LIBRARIES troupe_pipelines troupe_runtime troupe_http_rules troupe_rdkafka)
