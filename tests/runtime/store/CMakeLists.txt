troupe_test(store_test SOURCES store_test.cpp store_faults_test.cpp erratic_store_test.cpp pgbouncer_test.cpp watch_test.cpp
                               backup_test.cpp crash_note_test.cpp postgresql_client_test.cpp default_store_test.cpp
                               checkpoint_test.cpp
  LIBRARIES troupe_cluster troupe_store troupe_simulation TIMEOUT 600)
