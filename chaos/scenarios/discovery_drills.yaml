about: Nothing fails. An operator plays the drills of discovery on a node whose limits are narrow and whose cache is small.
nodes: 1
load: {rate: 20/s}
time: {before: 2s, during: 2s, after: 2s}
config:
  admission.least: 2
  admission.most: 2
  admission.waiting: 4
  breaker.calls: 8
  breaker.minimum_calls: 5
  breaker.failure_threshold: 0.6
  breaker.slow_threshold: 0.25
  breaker.silent_calls: 2
  breaker.probes: 3
  cache.bytes: 16KiB
  cache.near_bytes: 0B
  cache.time_to_live: 1s
  cache.stale_while_revalidate: 1s
  cache.stale_if_error: 2s
  cache.negative_time: 1500ms
  supervision.period: 1s
drills: [plans, flights, cache_counts, breaker_window, queues, rate_history, cache_counts, breaker_window, plans]
