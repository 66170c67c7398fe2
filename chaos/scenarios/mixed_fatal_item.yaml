about: An item of a pipeline ends each node on which its key handles it.
workload: mixed
nodes: 5
load: {rate: 10/s, deadline: 1s}
time: {before: 1s, during: 45s, after: 10s}
expect:
  invariants: [poison_contained, full_recovery]
  recovery: 8s
config:
  mixed.parts: [booking]
faults:
  - {fault: poison_request, target: "*/booking/workers/*", every: 25s, lasts: 20s}
