# Calls of keys on the other side may fail. None takes effect twice, and no read is stale.
about: Two of five nodes hear, and are not heard.
workload: mixed
nodes: 5
load: {rate: 40/s, deadline: 1s}
time: {before: 2s, during: 12s, after: 14s}
expect:
  invariants: [one_effect, linearizable, full_recovery]
  good_during: 50%
  recovery: 10s
config:
  mixed.parts: [service, keys]
  mixed.keys: 30
faults:
  - {fault: partition, how: one_way, every: 5s, lasts: 3s}
