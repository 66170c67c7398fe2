about: The store is too slow for a minute, while a pipeline writes to stored keys.
workload: mixed
load: {rate: 4/s, deadline: 1s}
time: {before: 1s, during: 70s, after: 10s}
expect:
  invariants: [innocents_succeed, one_effect, full_recovery]
config:
  mixed.parts: [booking]
  mixed.keys: 30
faults:
  - {fault: store_stall, delay: 10s}
