about: A node that has only stored keys is cut off from its cluster.
workload: mixed
nodes: 3
load: {rate: 15/s, deadline: 1s}
time: {before: 2s, during: 30s, after: 14s}
expect:
  invariants: [ready_can_serve, one_effect, linearizable, full_recovery]
  grace: 15s
  recovery: 12s
config:
  mixed.parts: [keys]
  mixed.keys: 30
faults:
  - {fault: partition, how: alone}
