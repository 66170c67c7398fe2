# Durable state. Each engine has one adapter file, and only that file includes the engine's header.
troupe_library(troupe_store
  SOURCES sqlite.cpp postgresql.cpp database.cpp migrations.cpp leases.cpp audit_log.cpp outbox.cpp store_api.cpp
  LIBRARIES troupe_http_rules SQLiteCpp SQLite::SQLite3 PostgreSQL::PostgreSQL)
