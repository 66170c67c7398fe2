about: The canary of a stage throws for a tenth of the items, which the active version can handle.
workload: mixed
load: {rate: 20/s, deadline: 1s}
time: {before: 1s, during: 30s, after: 4s}
expect:
  invariants: [innocents_succeed, one_effect, full_recovery]
config:
  mixed.parts: [canary]
  mixed.canary_defects: 0.1
