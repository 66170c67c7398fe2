# The stages as functions, without CAF, and the worker that runs them.
troupe_library(troupe_stages SOURCES stage_functions.cpp
  LIBRARIES troupe_core_statistics troupe_core_grammar troupe_core_parser troupe_core_classifier
            troupe_core_validator)

troupe_actor_library(troupe_actors_worker SOURCES stage_worker_actor.cpp
  LIBRARIES troupe_base prometheus-cpp::core)
