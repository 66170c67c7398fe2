about: Many stored timers are due together on a slow store, while other keys get calls.
workload: mixed
load: {rate: 5/s, deadline: 1s}
time: {before: 3s, during: 30s, after: 8s}
expect:
  invariants: [innocents_succeed, one_effect, full_recovery]
  recovery: 5s
config:
  mixed.parts: [keys]
  mixed.burst: 400
  mixed.burst_part: timers
  mixed.timer_delay: 5s
faults:
  - {fault: store_stall, delay: 40ms}
