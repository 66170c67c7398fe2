# Supervision, routing, configuration, telemetry, HTTP, the node and its modules, and the command line.
foreach(folder supervision routing config telemetry http net page report sla_report interceptors isolation node service pipeline cli bridge
               http_client grpc/client grpc/services store redis cluster shared/file_sets modules apps/discovery apps/detection apps/assessment main)
  add_subdirectory(${folder})
endforeach()
