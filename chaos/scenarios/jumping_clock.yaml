# As after a machine was suspended.
about: A clock jumps 50 ms ahead each second.
workload: mixed
nodes: 3
load: {rate: 40/s, deadline: 1s}
time: {before: 2s, during: 12s, after: 14s}
expect:
  invariants: [innocents_succeed, one_effect, linearizable, full_recovery]
  good_during: 83%  # The keys reject an eighth of the load on purpose.
  recovery: 2s
config:
  mixed.parts: [service, keys]
  mixed.keys: 30
faults:
  - {fault: clock_jump, by: 50ms, every: 1s}
