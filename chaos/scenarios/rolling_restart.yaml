about: The nodes of a cluster with all modules are restarted in turn. Its work ends, and the restarts raise no alert.
workload: modules
nodes: 3
load: {rate: 60/s, deadline: 1s}
time: {before: 4s, during: 36s, after: 35s}
expect: {good_during: 85%}
faults:
  - {fault: node_crash, name: first, how: stop, target: "n1/*", from: 4s, down: 2s}
  - {fault: node_crash, name: second, how: stop, target: "n2/*", from: 14s, down: 2s}
  - {fault: node_crash, name: third, how: stop, target: "n3/*", from: 24s, down: 2s}
drills: [finished, quiet]
