troupe_test(models_core_test SOURCES trust_test.cpp ../serving/serving_test.cpp LIBRARIES troupe_core_models troupe_core_serving)
