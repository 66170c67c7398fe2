# Calls between nodes do not rely on clocks that agree.
about: The clock of one node of three runs 10 % fast.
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
  - {fault: clock_skew, drift: 0.1, target: "n2/"}
