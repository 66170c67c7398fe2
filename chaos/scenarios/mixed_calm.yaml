about: All parts of the mixed workload run together, without a fault.
workload: mixed
nodes: 3
load: {rate: 60/s, deadline: 3s}
time: {before: 1s, during: 5s, after: 4s}
expect:
  invariants: [goodput, innocents_succeed, one_effect, ready_can_serve, full_recovery, linearizable, no_late_work]
  capacity: 600/s
config:
  mixed.parts: [service, outside, keys, timers, stage, booking, batches, quota, canary]
