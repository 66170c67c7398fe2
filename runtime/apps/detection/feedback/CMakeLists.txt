# Alerts as findings, and the training of trees.
troupe_library(troupe_detection_feedback SOURCES alert_finding.cpp rehearsal.cpp tree_trainer.cpp xgboost_library.cpp
  LIBRARIES troupe_core_detection troupe_core_detection_models ${CMAKE_DL_LIBS})
