about: One of four workers needs longer than the deadline for each request.
workload: mixed
load: {rate: 40/s, deadline: 1s}
time: {before: 2s, during: 20s, after: 6s}
expect:
  invariants: [goodput, innocents_succeed, ready_can_serve, full_recovery]
  capacity: 80/s
  capacity_left: 75%
  grace: 5s
  tolerance: 1%
  recovery: 4s
config:
  mixed.cost: 50ms
faults:
  - {fault: sick_worker, delay: 1s, target: "*/service/workers/*"}
