about: Nothing fails. HTTP clients come and go, and then an operator plays each drill on one node.
nodes: 2
load: {rate: 20/s, visitors: 20}
time: {before: 2s, during: 2s, after: 2s}
config:
  cache.time_to_live: 70s
  cache.warm_from: http://peer
  compute.quarantine_time: 5s
  sla.window: 20s
drills: [cache, expiry, late_work, breakers, failing_stage, poison, kill, overload, bulkhead, rate_limits, reload,
         objectives, http_requests, http_limits, cache_history, breaker_history, deadlines, callers, queues,
         breaker_window, stop]
