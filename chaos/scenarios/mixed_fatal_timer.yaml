about: A stored timer ends each node that runs it.
workload: mixed
nodes: 3
load: {rate: 4/s, deadline: 1s}
time: {before: 1s, during: 40s, after: 16s}
expect:
  invariants: [poison_contained, full_recovery]
  recovery: 12s
config:
  mixed.parts: [timers]
faults:
  - {fault: poison_request, of: timer}
