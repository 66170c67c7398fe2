# Checks the forecast of the exhaustion of an error budget against simulated error processes.
troupe_library(troupe_forecast_study SOURCES error_process.cpp forecast_study.cpp LIBRARIES troupe_core_sla)
troupe_program(bench_budget_forecast SOURCES main.cpp LIBRARIES troupe_forecast_study troupe_report)
