# The job that trains models on feedback.
troupe_actor_library(troupe_retraining SOURCES retraining_module.cpp stored_examples.cpp training_run.cpp training_set.cpp
  LIBRARIES troupe_learning troupe_models)
