about: A node wakes from a pause in which its stored keys have moved.
workload: mixed
nodes: 3
load: {rate: 15/s, deadline: 1s}
time: {before: 2s, during: 197s, after: 10s}
expect:
  invariants: [linearizable, one_effect, full_recovery]
  recovery: 8s
config:
  mixed.parts: [keys]
  mixed.keys: 20
faults:
  - {fault: pause, every: 10s, lasts: 7s}
