# One program for the trees and for the engines of detection, which compiles faster than four.
troupe_test(engines_test
  SOURCES ensemble_test.cpp stored_model_test.cpp ../apps/detection/baseline/baseline_monitor_test.cpp ../apps/detection/models/flow_model_test.cpp
          ../apps/detection/rules/rule_file_test.cpp ../apps/detection/rules/validator_hook_test.cpp
  LIBRARIES troupe_core_detection_baseline troupe_core_detection_models troupe_core_detection_rules troupe_discovery
            troupe_test_packets nlohmann_json::nlohmann_json)

# Debian's Python has XGBoost.
add_test(NAME trees.xgboost COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/predict_test.py XgBoost Stream Training)
add_test(NAME trees.lightgbm COMMAND /usr/bin/python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/predict_test.py Golden)
set_tests_properties(trees.xgboost trees.lightgbm PROPERTIES ENVIRONMENT TROUPE=$<TARGET_FILE:troupe> LABELS integration
  SKIP_RETURN_CODE 77 TIMEOUT 300)
set_tests_properties(trees.lightgbm PROPERTIES LABELS data)
