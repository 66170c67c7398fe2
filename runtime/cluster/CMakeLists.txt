# The decisions of a node about its cluster, which the simulator drives as well.
troupe_library(troupe_cluster_state SOURCES cluster_state.cpp entities/store_requests.cpp entities/pending_queries.cpp entities/vacant_keys.cpp entities/old_requests.cpp entities/group_commit.cpp calls/member_outliers.cpp
          calls/served_calls.cpp calls/chunk_window.cpp calls/failure_streak.cpp membership/self_ejection.cpp membership/member_marks.cpp membership/split_row.cpp calls/send_order.cpp
          calls/send_order_streams.cpp calls/send_delivery.cpp
  LIBRARIES troupe_core_cluster troupe_store_core)
target_link_libraries(troupe_cluster_state PRIVATE troupe_routing_core)
troupe_library(troupe_cluster_tls SOURCES transport/tls.cpp transport/certificates.cpp transport/cluster_secret.cpp transport/secret_handshake.cpp transport/socket_owner.cpp
  LIBRARIES troupe_core_cluster troupe_net)

# The cluster as a module of a node, and its public interface.
troupe_actor_library(troupe_cluster
  SOURCES membership/node_addresses.cpp membership/member_file.cpp calls/pending_call.cpp cluster_actor.cpp cluster_thread.cpp calls/local_service.cpp cluster_hub.cpp
          calls/cluster_client.cpp cluster_metrics.cpp cluster_routes.cpp cluster_module.cpp cluster_api.cpp entities/lease_slot.cpp
          cluster_driver.cpp simulated_actor.cpp calls/hop_spans.cpp entities/clustered_keys.cpp entities/node_memory.cpp entities/node_loaded_key.cpp calls/arrived_call.cpp calls/send_run.cpp entities/node_actors.cpp entities/cluster_watches.cpp calls/ordered_jobs.cpp entities/paced_tasks.cpp
          transport/link.cpp calls/link_calls.cpp calls/link_server.cpp calls/served_stream.cpp calls/stream_server.cpp transport/link_set.cpp transport/link_thread.cpp transport/route_table.cpp
          transport/socket_link.cpp transport/socket_network.cpp
          calls/cluster_send.cpp entities/listing_route.cpp
          quarantine/quarantine_table.cpp quarantine/node_quarantine.cpp quarantine/quarantine_routes.cpp entities/key_inspection.cpp
          topics/topic_api.cpp topics/topic_parts.cpp topics/topic_publisher.cpp topics/topic_subscription.cpp topics/stored_topic.cpp
          entities/saved_state.cpp entities/carried_fields.cpp calls/known_messages.cpp membership/store_witness.cpp membership/loss_reports.cpp
          membership/store_monitor.cpp entities/pending_orders.cpp entities/pending_routes.cpp entities/pending_privacy.cpp
  LIBRARIES troupe_store troupe_cluster_state troupe_cluster_tls CAF::io)
target_compile_definitions(troupe_cluster PRIVATE TROUPE_VERSION="${PROJECT_VERSION}")
add_subdirectory(cli)
