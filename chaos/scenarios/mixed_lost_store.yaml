about: One of three nodes with stored keys loses the store.
workload: mixed
nodes: 3
load: {rate: 15/s, deadline: 2s}
time: {before: 2s, during: 35s, after: 14s}
expect:
  invariants: [innocents_succeed, one_effect, linearizable, full_recovery]
  grace: 20s
  recovery: 12s
config:
  mixed.parts: [keys]
  mixed.keys: 30
faults:
  - {fault: store_stall, target: "n2/*"}
