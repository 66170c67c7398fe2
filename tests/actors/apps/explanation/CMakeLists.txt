set(libraries troupe_core_explanation troupe_core_classifier_members troupe_core_ingest)
troupe_test(explanation_test SOURCES explanation_test.cpp incident_explainer_test.cpp LIBRARIES ${libraries} troupe_incident_explanation)
troupe_test(faithfulness_test SOURCES faithfulness_test.cpp LIBRARIES ${libraries} LABELS data TIMEOUT 600)
