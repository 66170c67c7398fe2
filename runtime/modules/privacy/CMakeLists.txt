# For the modules that store addresses.
troupe_library(troupe_pseudonyms SOURCES pseudonyms.cpp key_fingerprints.cpp
  LIBRARIES troupe_core_privacy troupe_http_rules OpenSSL::Crypto)
# Only `record_key` needs the store, so it stays in an object file of its own.
troupe_own_units(key_fingerprints.cpp)
troupe_optional_link(troupe_pseudonyms store_core)

troupe_actor_library(troupe_privacy
  SOURCES catalog.cpp cells.cpp row_search.cpp row_changes.cpp row_export.cpp orders.cpp order_follower.cpp operations.cpp
          erasure_marks.cpp after_restore.cpp compliance.cpp privacy_module.cpp
  LIBRARIES troupe_pseudonyms troupe_store spdlog::spdlog nlohmann_json::nlohmann_json)
add_subdirectory(cli)
