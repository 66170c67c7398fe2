about: The deadlines of calls pass while they wait in the socket of a paused node.
workload: mixed
nodes: 3
load: {rate: 40/s, deadline: 500ms}
time: {before: 2s, during: 17s, after: 8s}
expect:
  invariants: [no_late_work, one_effect, full_recovery]
  recovery: 4s
config:
  mixed.parts: [keys]
  mixed.keys: 30
faults:
  - {fault: pause, every: 5s, lasts: 2s}
