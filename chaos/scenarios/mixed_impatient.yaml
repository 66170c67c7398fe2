about: Most callers allow less time than a request takes.
workload: mixed
load: {rate: 40/s, deadline: 1s}
time: {before: 2s, during: 10s, after: 6s}
expect:
  invariants: [goodput, innocents_succeed, ready_can_serve, full_recovery]
  capacity: 80/s
  recovery: 4s
config:
  mixed.cost: 50ms
faults:
  - {fault: impatient_caller, share: 70%, deadline: 20ms}
