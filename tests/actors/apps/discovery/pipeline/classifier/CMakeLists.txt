troupe_test(classifier_test
  SOURCES features_test.cpp ensemble_test.cpp calibration_test.cpp classifier_test.cpp model_file_test.cpp
          training_test.cpp labelled_folder_test.cpp own_names_test.cpp flow_tracker_test.cpp recurrent_network_test.cpp
  LIBRARIES troupe_core_classifier)

troupe_test(classifier_data_test SOURCES classifier_data_test.cpp
  LIBRARIES troupe_core_classifier troupe_core_ingest LABELS data)

if(TROUPE_BUILD_BENCH)
  troupe_executable(classifier_eval SOURCES classifier_eval.cpp LIBRARIES troupe_core_classifier troupe_core_ingest)
  target_link_libraries(classifier_eval PRIVATE troupe_test_paths)
endif()
