name: swarm-11
about: "Drawn by the swarm from seed 11."
nodes: 2
load:
  rate: 40
  contents: 17
  fresh: 1
  forwarded: 0.065622530455533415
  deadline: 30000000ns
  mode: balanced
  other_modes: 0.29999999999999999
  strict: 0
time:
  before: 2000000000ns
  during: 6000000000ns
  after: 8000000000ns
expect:
  good: 0.90000000000000002
  p99: 60000000ns
  good_during: 0
  heap_growth: 0
  abort_below: 0
  recovery: 6000000000ns
replay:
  version: 1
  seed: 11
  last_request: 0
config:
  supervision.max_restarts: 100000
  supervision.root_max_restarts: 100000
  compute.quarantine_time: 1s
  breaker.enabled: false
  bulkhead.concurrent: 2
  compute.waiting_limit: 4
faults:
  - fault: hang
    name: hang_0
    target: "*/parser/workers/detached-1"
    of_targets: 1
    from: 0ns
    until: 6000000000ns
    every: 1594180337ns
    lasts: 797090168ns
    ramp: 0ns
