about: One of two keys of a pipeline is out of quota, and the items of the other are due within 5 s.
workload: mixed
load: {rate: 10/s, deadline: 1s}
time: {before: 1s, during: 14s, after: 4s}
expect:
  invariants: [innocents_succeed, one_effect, full_recovery]
config:
  mixed.parts: [quota]
  mixed.keys: 2
  mixed.burst: 2100
  mixed.burst_part: quota
  mixed.quota_outage: 15s
