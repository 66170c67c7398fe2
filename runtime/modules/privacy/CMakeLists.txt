# For the modules that store addresses.
troupe_library(troupe_pseudonyms SOURCES pseudonyms.cpp key_fingerprints.cpp
  LIBRARIES troupe_core_privacy troupe_http_rules troupe_store_core OpenSSL::Crypto)

troupe_actor_library(troupe_privacy
  SOURCES catalog.cpp cells.cpp row_search.cpp row_changes.cpp row_export.cpp orders.cpp order_follower.cpp operations.cpp
          erasure_marks.cpp after_restore.cpp compliance.cpp privacy_module.cpp
  LIBRARIES troupe_pseudonyms troupe_store spdlog::spdlog nlohmann_json::nlohmann_json)
add_subdirectory(cli)
