# Durable state. Each engine has one adapter file, and only that file includes the engine's header.
troupe_library(troupe_store_core
  SOURCES sqlite.cpp postgresql.cpp server_list.cpp database.cpp migrations.cpp leases.cpp audit_log.cpp outbox.cpp store_api.cpp
          catalog.cpp maintenance.cpp integrity.cpp presence.cpp backup_file.cpp backup.cpp restore.cpp
          restore_scope.cpp restore_rows.cpp restore_history.cpp store_leader.cpp heartbeats.cpp key_indexes.cpp default_store.cpp
  LIBRARIES troupe_http_rules SQLiteCpp SQLite::SQLite3 PostgreSQL::PostgreSQL spdlog::spdlog)

# The store as a module of a node, and its commands.
troupe_actor_library(troupe_store SOURCES store_module.cpp crash_note.cpp watch_worker.cpp heartbeat_worker.cpp
  LIBRARIES troupe_store_core troupe_runtime)
add_subdirectory(cli)
