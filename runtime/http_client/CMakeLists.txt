troupe_actor_library(troupe_http_client SOURCES http_client.cpp request_text.cpp transfer_loop.cpp
  LIBRARIES troupe_runtime troupe_http_get)
