# Tests of the common base of all actors, in virtual time.
troupe_test(actor_base_test SOURCES alarm_test.cpp sequential_queue_test.cpp open_requests_test.cpp actor_base_test.cpp
                                    request_id_generator_test.cpp
  LIBRARIES troupe_base troupe_virtual_time)
