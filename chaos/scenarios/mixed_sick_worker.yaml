about: One of four workers fails each request.
workload: mixed
load: {rate: 40/s, deadline: 1s}
time: {before: 2s, during: 20s, after: 12s}
expect:
  invariants: [goodput, innocents_succeed, ready_can_serve, full_recovery]
  capacity: 80/s
  capacity_left: 75%
  grace: 5s
  tolerance: 1%
  recovery: 10s
config:
  mixed.cost: 50ms
faults:
  - {fault: sick_worker, target: "*/service/workers/*"}
