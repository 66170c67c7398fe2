about: The network fails in one direction, while a pipeline writes to stored keys.
workload: mixed
nodes: 3
load: {rate: 30/s, deadline: 1s}
time: {before: 1s, during: 24s, after: 8s}
expect:
  invariants: [innocents_succeed, one_effect, full_recovery]
  capacity_left: 0
  recovery: 6s
config:
  mixed.parts: [booking]
  mixed.keys: 30
faults:
  - {fault: partition, how: one_way, every: 12s, lasts: 6s, until: 20s}
