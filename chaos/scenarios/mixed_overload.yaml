about: A service gets three times the requests that it can serve.
workload: mixed
load: {rate: 40/s, deadline: 1s}
time: {before: 2s, during: 15s, after: 12s}
expect:
  invariants: [goodput, innocents_succeed, ready_can_serve, full_recovery]
  capacity: 80/s
  grace: 3s
  recovery: 10s
config:
  mixed.cost: 50ms
faults:
  - {fault: overload, factor: 6}
