# The decisions of a node about its cluster, which the simulator drives as well.
troupe_library(troupe_cluster_state SOURCES cluster_state.cpp store_requests.cpp pending_queries.cpp vacant_keys.cpp group_commit.cpp member_outliers.cpp
          served_calls.cpp chunk_window.cpp failure_streak.cpp self_ejection.cpp send_order.cpp
  LIBRARIES troupe_core_cluster troupe_store_core)
target_link_libraries(troupe_cluster_state PRIVATE troupe_routing_core)
troupe_library(troupe_cluster_tls SOURCES tls.cpp certificates.cpp LIBRARIES troupe_core_cluster troupe_net)

# The cluster as a module of a node, and its public interface.
troupe_actor_library(troupe_cluster
  SOURCES node_addresses.cpp socket_network.cpp cluster_actor.cpp local_service.cpp cluster_hub.cpp
          cluster_client.cpp cluster_metrics.cpp cluster_routes.cpp cluster_module.cpp cluster_api.cpp lease_slot.cpp
          cluster_driver.cpp simulated_actor.cpp hop_spans.cpp clustered_keys.cpp open_messages.cpp cluster_send.cpp listing_route.cpp
          quarantine_table.cpp node_quarantine.cpp quarantine_routes.cpp key_inspection.cpp
          topic_api.cpp topic_parts.cpp topic_publisher.cpp topic_subscription.cpp stored_topic.cpp
          saved_state.cpp store_witness.cpp
          store_monitor.cpp pending_orders.cpp pending_routes.cpp pending_privacy.cpp
  LIBRARIES troupe_store troupe_cluster_state troupe_cluster_tls CAF::io)
target_compile_definitions(troupe_cluster PRIVATE TROUPE_VERSION="${PROJECT_VERSION}")
add_subdirectory(cli)
