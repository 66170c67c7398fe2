troupe_core_library(rollouts
  SOURCES betting_test.cpp plan.cpp verdict.cpp judge.cpp step_recorder.cpp reward_window.cpp tally.cpp gate_rule.cpp
          answer_tally.cpp answer_changes.cpp answer_reader.cpp participants.cpp worker_watch.cpp worker_findings.cpp
  LIBRARIES troupe_xxhash nlohmann_json::nlohmann_json)
