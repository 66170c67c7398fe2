troupe_discovery_core(classifier
  SOURCES opening.cpp features.cpp vocabulary.cpp vote_model.cpp ridge_model.cpp ensemble.cpp labelled_flow.cpp labelled_folder.cpp
          calibration.cpp opening_scorer.cpp evidence.cpp classifier.cpp training.cpp evaluation.cpp model_file.cpp
          port_table.cpp own_names.cpp unknown_groups.cpp flow_tracker.cpp generic_text.cpp random_forest.cpp
          recurrent_network.cpp flow_network.cpp
  LIBRARIES Eigen3::Eigen troupe_xxhash troupe_core_grammar)
