about: An item hangs an isolated stage with batches.
workload: mixed
load: {rate: 10/s, deadline: 1s}
time: {before: 1s, during: 90s, after: 5s}
expect:
  invariants: [innocents_succeed, one_effect, full_recovery]
config:
  mixed.parts: [batches]
  mixed.stage_cost: 1s
faults:
  - {fault: poison_request, how: hang, target: "*/batches/workers/*"}
