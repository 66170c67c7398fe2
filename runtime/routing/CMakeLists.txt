# Routers: the decisions (without CAF), and the actors that carry them out.
troupe_library(troupe_routing_core SOURCES routing_table.cpp job_table.cpp worker_set.cpp worker_slots.cpp
          routing_batches.cpp batch_planner.cpp batch_costs.cpp load_shedder.cpp outlier_detector.cpp autoscaler.cpp
          job_queue.cpp running_limit.cpp
  LIBRARIES troupe_messages troupe_core_resilience)

troupe_actor_library(troupe_routing SOURCES router_core.cpp job_router.cpp call_spans.cpp
  LIBRARIES troupe_tracer troupe_routing_core troupe_interceptors troupe_base)
