# `troupe-chaos check`: standard faults for the service of any Troupe program.
troupe_actor_library(troupe_chaos_check
  SOURCES calibration.cpp check_report.cpp fault_trial.cpp samples.cpp standard_faults.cpp started_program.cpp
          state_trial.cpp timeout_client.cpp
  LIBRARIES troupe_simulation troupe_cluster troupe_report)
