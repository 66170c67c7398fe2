about: Nothing fails. An operator plays the drills of the cache on a node with all its layers, a narrow bulkhead and adaptive breakers.
nodes: 2
load: {rate: 20/s}
time: {before: 2s, during: 2s, after: 2s}
config:
  admission.least: 8
  breaker.adaptive: true
  bulkhead.concurrent: 1
  bulkhead.waiting: 4
  cache.tier: hybrid
  cache.shards: 3
  cache.warm_from: http://peer
  cache.time_to_live: 5s
  cache.stale_while_revalidate: 2s
  cache.stale_if_error: 4s
  cache.negative_time: 3s
  supervision.period: 1s
drills: [queues, store, flights, cache_counts, warming, breaker_window]
