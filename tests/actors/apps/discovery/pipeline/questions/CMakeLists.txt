troupe_test(questions_test SOURCES comparison_test.cpp questions_test.cpp ../signals/signals_test.cpp LIBRARIES troupe_core_questions troupe_core_grammar)
