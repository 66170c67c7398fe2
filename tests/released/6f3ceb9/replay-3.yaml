name: swarm-3
about: "Drawn by the swarm from seed 3."
nodes: 3
load:
  rate: 240
  contents: 39
  fresh: 0.80000000000000004
  forwarded: 0.24084671025514728
  deadline: 100000000ns
  mode: balanced
  other_modes: 0.29999999999999999
  strict: 0
  varied: 0.29999999999999999
  visitors: 5
time:
  before: 2000000000ns
  during: 6000000000ns
  after: 8000000000ns
expect:
  good: 0.90000000000000002
  p99: 60000000ns
  good_during: 0.97999999999999998
  heap_growth: 0
  abort_below: 0
  recovery: 6000000000ns
  predictable: false
replay:
  version: 3
  seed: 3
  last_request: 0
  interleaving: 0
config:
  supervision.max_restarts: 100000
  compute.quarantine_time: 0s
faults:
  - fault: crash
    name: kill
    target: "*/workers/*"
    of_targets: 1
    from: 0ns
    until: 6000000000ns
    every: 457207708ns
    lasts: 0ns
    ramp: 0ns
    how: kill
    share: 0.0098953672123222626
    count: 1
  - fault: crash
    name: exception
    target: "*/workers/*"
    of_targets: 1
    from: 0ns
    until: 6000000000ns
    every: 0ns
    lasts: 0ns
    ramp: 0ns
    how: exception
    share: 0.0043713134150268227
    count: 1
drills:
  - objectives
  - bulkhead
  - breaker_history
  - plans
never:
  - deadline
  - unavailable
  - overloaded
