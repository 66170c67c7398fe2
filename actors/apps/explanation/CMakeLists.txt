# Why discovery's models gave their answers.
troupe_core_library(explanation
  SOURCES decision.cpp decision_json.cpp ensemble_terms.cpp flow_explainer.cpp forest_shap.cpp payload_features.cpp
          evidence_names.cpp explain_group.cpp integrated_gradients.cpp network_questions.cpp network_terms.cpp
          question_explainer.cpp
  LIBRARIES troupe_core_classifier troupe_core_formats troupe_core_trees)
