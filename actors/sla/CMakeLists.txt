troupe_core_library(sla
  SOURCES budget_forecast.cpp burn_rate.cpp error_budget.cpp error_rate_estimator.cpp indicator.cpp
          objective_monitor.cpp slice_window.cpp violation_history.cpp)

troupe_actor_library(troupe_actors_sla SOURCES metric_sampler_actor.cpp objective_monitor_actor.cpp
  LIBRARIES troupe_core_sla troupe_base prometheus-cpp::core)
