# As after SIGSTOP, or while a virtual machine is moved: calls wait, and then succeed.
about: A node stands still for half a second, every two seconds.
workload: mixed
nodes: 3
load: {rate: 40/s, deadline: 1s}
time: {before: 2s, during: 12s, after: 14s}
expect:
  invariants: [innocents_succeed, one_effect, linearizable, full_recovery]
  good_during: 83%  # The keys reject an eighth of the load on purpose.
  recovery: 3s
config:
  mixed.parts: [service, keys]
  mixed.keys: 30
faults:
  - {fault: pause, every: 2s, lasts: 500ms}
