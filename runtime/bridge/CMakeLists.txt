# BASP, for the module "caf" and for the bridge. Only programs that link this library speak it.
troupe_actor_library(troupe_bridge
  SOURCES connection.cpp connection_table.cpp basp_system.cpp held_messages.cpp publication.cpp outgoing_calls.cpp remote_link.cpp
          bridge_api.cpp handle_table.cpp watch_table.cpp node_parts.cpp caf_client.cpp caf_module.cpp
  LIBRARIES troupe_runtime troupe_net CAF::io)
