name: swarm-12
about: "Drawn by the swarm from seed 12."
nodes: 2
load:
  rate: 200
  contents: 34
  fresh: 0.20000000000000001
  forwarded: 0.21757004589547316
  deadline: 100000000ns
  mode: balanced
  other_modes: 0
  strict: 0.20000000000000001
time:
  before: 2000000000ns
  during: 6000000000ns
  after: 8000000000ns
expect:
  good: 0.90000000000000002
  p99: 200000000ns
  good_during: 0
  heap_growth: 0
  abort_below: 0
  recovery: 6000000000ns
replay:
  version: 1
  seed: 12
  last_request: 0
config:
  supervision.max_restarts: 1000
  supervision.root_max_restarts: 1000
  cache.tier: redis
faults:
  - fault: store_stall
    name: store_stall_0
    target: "*"
    of_targets: 0.5
    from: 600000000ns
    until: 5500000000ns
    every: 0ns
    lasts: 0ns
    ramp: 0ns
