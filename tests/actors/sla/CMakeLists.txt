troupe_test(sla_test
  SOURCES budget_forecast_test.cpp burn_rate_test.cpp error_budget_test.cpp indicator_test.cpp
          objective_metrics_test.cpp objective_monitor_actor_test.cpp objective_monitor_test.cpp
          objective_monitor_model_test.cpp slice_window_test.cpp violation_history_test.cpp
  LIBRARIES troupe_core_sla troupe_actors_sla)
