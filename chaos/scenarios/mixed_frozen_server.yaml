about: An outside server freezes, and requests that do not need it go on.
workload: mixed
load: {rate: 40/s, deadline: 1s}
time: {before: 2s, during: 10s, after: 4s}
expect:
  invariants: [goodput, innocents_succeed, ready_can_serve, full_recovery]
  capacity: 80/s
config:
  mixed.parts: [service, outside]
  mixed.cost: 50ms
faults:
  - {fault: server_stall}
