# ./dev gives ctest several slots for each core. A test takes all slots of one core, unless it is listed below.
if(DEFINED ENV{TROUPE_SLOTS_OF_CORE})
  get_cmake_property(programs VARIABLES)
  list(FILTER programs INCLUDE REGEX "_TESTS$")  # gtest_discover_tests sets one for each program.
  foreach(program IN LISTS programs)
    set_tests_properties(${${program}} PROPERTIES PROCESSORS $ENV{TROUPE_SLOTS_OF_CORE})
  endforeach()
endif()

# These wait for servers and timers, and use at most about a third of a core.
set_tests_properties(
  jobs.commands operations.demo alerts.channels cluster.faults kafka.feed_test operations.cluster_port operations.on_call released.state
  chaos.a_program_plays_its_scenarios_on_real_processes detection.topic_test pipeline.the_example_scores_a_topic
  chaos.check_tests_the_programs_of_users
  PROPERTIES PROCESSORS 1)
