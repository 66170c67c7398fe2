about: Nothing fails. Two nodes share a cache, and then an operator plays the drills of the cache on one of them.
nodes: 2
load: {rate: 20/s}
time: {before: 2s, during: 2s, after: 2s}
config:
  cache.tier: redis
  cache.near_bytes: 0B
  cache.time_to_live: 20s
  cache.stale_while_revalidate: 5s
drills: [store, cache, expiry, cache_history, flights, cache_counts]
