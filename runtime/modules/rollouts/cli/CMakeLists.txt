troupe_commands(troupe_rollouts_commands SOURCES rollout_commands.cpp rollout_report.cpp gate_commands.cpp
  LIBRARIES troupe_rollouts)
