about: Many items wait for a stage that is slow and never fails.
workload: mixed
load: {rate: 2/s, deadline: 1s}
time: {before: 1s, during: 90s, after: 8s}
expect:
  invariants: [innocents_succeed, one_effect, full_recovery]
config:
  mixed.burst: 100
  mixed.burst_part: stage
  mixed.stage_cost: 1s
