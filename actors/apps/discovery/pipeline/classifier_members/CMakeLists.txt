# Further models for naming protocols, and the comparison that shows what each adds.
troupe_discovery_core(classifier_members
  SOURCES members.cpp convolutional_member.cpp recurrent_member.cpp
  LIBRARIES troupe_core_classifier troupe_core_grammar_training Eigen3::Eigen)
