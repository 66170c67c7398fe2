# Feeds services, pipelines and modules from topics of Kafka, and writes to topics.
troupe_actor_library(troupe_kafka
  SOURCES client.cpp publisher.cpp group_member.cpp topic_feed.cpp service_handler.cpp offered_records.cpp
          topic_outlet.cpp kafka_module.cpp
  LIBRARIES troupe_runtime troupe_rdkafka)
