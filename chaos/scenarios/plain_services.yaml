about: Workers of plain services die, their messages are slow, and a node crashes. Afterwards routes and reloads work.
workload: services
nodes: 2
load: {rate: 200/s, deadline: 100ms}
time: {before: 3s, during: 10s, after: 5s}
expect: {good_during: 90%}
faults:
  - {fault: crash, how: kill, target: "*/workers/*", every: 1s}
  - {fault: latency, share: 10%, target: "*/prices/*"}
  - {fault: node_crash, target: "n2/*", from: 5s, down: 500ms}
drills: [http, reload]
sometimes: [restart, node_restart, unavailable]
