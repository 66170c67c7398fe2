about: A rolling restart changes keys in memory to stored keys.
workload: mixed
nodes: 3
load: {rate: 15/s, deadline: 1s}
time: {before: 3s, during: 20s, after: 8s}
expect:
  invariants: [one_effect, linearizable, full_recovery]
  recovery: 6s
config:
  mixed.parts: [keys]
  mixed.recovery: upgraded
faults:
  - {fault: node_crash, name: stop_1, how: stop, target: "n1/*", from: 0s}
  - {fault: node_crash, name: stop_2, how: stop, target: "n2/*", from: 8s}
  - {fault: node_crash, name: stop_3, how: stop, target: "n3/*", from: 16s}
