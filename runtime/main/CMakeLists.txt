# Discovery and detection by gRPC.
troupe_library(troupe_traffic_methods SOURCES traffic_methods.cpp LIBRARIES troupe_detection troupe_grpc troupe_traffic_proto)

# The program `troupe`. troupe_cli contains everything but main(), so that tests can run it.
troupe_library(troupe_cli SOURCES troupe_program.cpp demo_command.cpp LIBRARIES troupe_discovery_commands troupe_retraining
  troupe_grpc_channel troupe_grpc_services troupe_inference troupe_pipelines troupe_dead_letters troupe_traffic_methods)

# The headers cost a unit more than the few commands of a module do. So the program has these sources in one unit of its own,
# and their libraries are built only for other programs.
set(merged detection detection_model assessment learning models serving rollouts tracing anomalies alerts jobs privacy cluster store)
list(TRANSFORM merged REPLACE ".+" "troupe_\\0_commands")
foreach(library IN LISTS merged)
  get_target_property(folder ${library} SOURCE_DIR)
  get_target_property(sources ${library} SOURCES)
  get_target_property(linked ${library} LINK_LIBRARIES)
  list(TRANSFORM sources PREPEND ${folder}/)
  list(FILTER linked EXCLUDE REGEX "_commands$|troupe_warnings")
  target_sources(troupe_cli PRIVATE ${sources})
  target_link_libraries(troupe_cli PUBLIC ${linked})
endforeach()

# A topic of `troupe help` is the name of a page's file, so no two of these pages may have the same name.
set(topics actors alerts anomalies assessment caller-invariants chaos cluster concepts detection detection_node
           detection_rules explanations formats gates general-rules inputs jobs kafka keys learning linearizability models
           new-code operations privacy ranking retraining rollouts services serving store supervision tracing trees
           troubleshooting)
list(TRANSFORM topics REPLACE ".+" "guides/\\0")
list(APPEND topics reference/configuration reference/guarantees reference/http reference/limits reference/metrics
                   reference/overload reference/tables reference/workers)
list(TRANSFORM topics REPLACE ".+" "../../docs/\\0.md")
troupe_embed(troupe_cli troupe::app::topic_files ${topics})

troupe_program(troupe SOURCES main.cpp LIBRARIES troupe_cli)
troupe_program(troupe-discover SOURCES discover_main.cpp LIBRARIES troupe_discovery_commands)
