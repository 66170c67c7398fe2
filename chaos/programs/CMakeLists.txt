troupe_proto_library(troupe_work_proto chaos/programs/work)
troupe_actor_library(troupe_chaos_programs
  SOURCES program.cpp option_table.cpp generator.cpp work_book.cpp interpreter.cpp installation.cpp callers.cpp program_run.cpp
          actor_book.cpp drawn_actors.cpp life_book.cpp drawn_families.cpp effect_book.cpp drawn_ledgers.cpp
          findings.cpp programs_command.cpp
  LIBRARIES troupe_simulation troupe_cluster troupe_pipelines troupe_rollouts troupe_known_failures troupe_work_proto)
