# A whole node ends, as after SIGKILL. Its clients get an error, and the other nodes continue.
about: A node of three is killed every four seconds and started again half a second later.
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
  - {fault: node_crash, down: 500ms, every: 4s}
sometimes: [node_restart, unavailable]
