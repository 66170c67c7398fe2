# Nodes are stopped in an orderly way, and one of their actors dies during the stop.
about: Nodes are stopped one after another, and something dies while they do.
workload: mixed
nodes: 3
load: {rate: 40/s, deadline: 1s}
time: {before: 2s, during: 12s, after: 14s}
expect:
  invariants: [one_effect, linearizable, full_recovery]
  good_during: 60%
  recovery: 10s
config:
  mixed.parts: [service, keys]
  mixed.keys: 30
faults:
  - {fault: crash, how: stopping, every: 5s}
sometimes: [node_restart]
