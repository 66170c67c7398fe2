# The decisions of a node about its cluster, which the simulator drives as well.
troupe_library(troupe_cluster_state SOURCES cluster_state.cpp keys/store_requests.cpp keys/pending_queries.cpp keys/vacant_keys.cpp keys/old_requests.cpp keys/group_commit.cpp member_outliers.cpp
          served_calls.cpp chunk_window.cpp failure_streak.cpp self_ejection.cpp member_marks.cpp split_row.cpp send_order.cpp
  LIBRARIES troupe_core_cluster troupe_store_core)
target_link_libraries(troupe_cluster_state PRIVATE troupe_routing_core)
troupe_library(troupe_cluster_tls SOURCES tls.cpp certificates.cpp cluster_secret.cpp secret_handshake.cpp socket_owner.cpp
  LIBRARIES troupe_core_cluster troupe_net)

# The cluster as a module of a node, and its public interface.
troupe_actor_library(troupe_cluster
  SOURCES node_addresses.cpp member_file.cpp pending_call.cpp cluster_actor.cpp cluster_thread.cpp local_service.cpp cluster_hub.cpp
          cluster_client.cpp cluster_metrics.cpp cluster_routes.cpp cluster_module.cpp cluster_api.cpp lease_slot.cpp
          cluster_driver.cpp simulated_actor.cpp hop_spans.cpp keys/clustered_keys.cpp keys/node_memory.cpp keys/node_loaded_key.cpp actors/arrived_call.cpp actors/send_run.cpp actors/node_actors.cpp actors/cluster_watches.cpp ordered_jobs.cpp paced_tasks.cpp
          links/link.cpp links/link_calls.cpp links/link_sends.cpp links/link_server.cpp links/bundle_server.cpp links/link_set.cpp links/link_thread.cpp links/route_table.cpp
          links/socket_link.cpp links/socket_network.cpp
          open_messages.cpp cluster_send.cpp keys/listing_route.cpp
          quarantine/quarantine_table.cpp quarantine/node_quarantine.cpp quarantine/quarantine_routes.cpp keys/key_inspection.cpp
          topics/topic_api.cpp topics/topic_parts.cpp topics/topic_publisher.cpp topics/topic_subscription.cpp topics/stored_topic.cpp
          keys/saved_state.cpp keys/carried_fields.cpp known_messages.cpp store_witness.cpp loss_reports.cpp
          store_monitor.cpp keys/pending_orders.cpp keys/pending_routes.cpp keys/pending_privacy.cpp
  LIBRARIES troupe_store troupe_cluster_state troupe_cluster_tls CAF::io)
target_compile_definitions(troupe_cluster PRIVATE TROUPE_VERSION="${PROJECT_VERSION}")
add_subdirectory(cli)
