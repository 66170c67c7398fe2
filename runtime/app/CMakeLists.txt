# The program `troupe`. troupe_cli contains everything but main(), so that tests can run it.
troupe_library(troupe_cli SOURCES troupe_program.cpp
  LIBRARIES troupe_discovery_commands troupe_detection_commands troupe_assessment_commands troupe_models_commands troupe_rollouts_commands
            troupe_tracing_commands troupe_anomalies_commands troupe_alerts_commands troupe_cluster_commands troupe_store_commands)
troupe_embed(troupe_cli troupe::app::topic_files
  ../../docs/configuration.md ../../docs/assessment.md ../../docs/formats.md ../../docs/http.md ../../docs/metrics.md ../../docs/operations.md
  ../../docs/troubleshooting.md ../../docs/cluster.md ../../docs/store.md ../../docs/anomalies.md ../../docs/inputs.md
  ../../docs/kafka.md ../../docs/detection_node.md ../../docs/rollouts.md ../../docs/models.md ../../docs/explanations.md ../../docs/alerts.md ../../docs/gates.md ../../docs/tracing.md)

troupe_program(troupe SOURCES main.cpp LIBRARIES troupe_cli)
