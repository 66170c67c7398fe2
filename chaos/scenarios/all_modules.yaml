about: A cluster with all modules does its work while actors die, the store stalls, and nodes are cut off or killed.
workload: modules
nodes: 3
load: {rate: 60/s, deadline: 1s}
time: {before: 4s, during: 46s, after: 25s}
expect: {good_during: 70%, recovery: 15s}
faults:
  - {fault: crash, how: kill, every: 1s}
  - {fault: store_stall, name: slow_store, delay: 100ms, from: 1s, lasts: 4s}
  - {fault: store_stall, name: lost_store, from: 9s, lasts: 5s}
  - {fault: partition, from: 19s, lasts: 7s}
  - {fault: node_crash, from: 4s, every: 15s, down: 3s}
drills: [finished, watching, traffic]
sometimes: [restart, node_restart]
