troupe_test(general_rules_test SOURCES general_rules_test.cpp rule_verdicts_test.cpp
  LIBRARIES troupe_simulation troupe_cluster troupe_pipelines LABELS chaos)
troupe_test(programs_test SOURCES programs_test.cpp LIBRARIES troupe_chaos_programs LABELS chaos TIMEOUT 600)

# `./dev check programs` has the full counts.
add_test(NAME chaos.drawn_programs_raise_no_alarm_without_trouble COMMAND troupe-chaos programs --seeds 40 --without-faults)
add_test(NAME chaos.drawn_programs_have_only_known_failures COMMAND troupe-chaos programs --first 412000 --seeds 40)
set_tests_properties(chaos.drawn_programs_raise_no_alarm_without_trouble chaos.drawn_programs_have_only_known_failures
  PROPERTIES LABELS chaos)
