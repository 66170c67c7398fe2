# services.hpp is listed because it has coroutines, see troupe_note_coroutines.
troupe_test(matrix_test SOURCES matrix_test.cpp moving_state_test.cpp services.hpp
  LIBRARIES troupe_simulation troupe_cluster troupe_known_failures LABELS chaos)
