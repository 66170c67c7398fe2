about: One request hangs its worker, and three other workers are free.
workload: mixed
load: {rate: 40/s, deadline: 1s}
time: {before: 2s, during: 20s, after: 4s}
expect:
  invariants: [goodput, innocents_succeed, ready_can_serve, full_recovery]
  capacity: 80/s
  capacity_left: 75%
config:
  mixed.cost: 50ms
  services.service.isolated: true
faults:
  - {fault: poison_request, how: hang, every: 7s, target: "*/service/workers/*"}
