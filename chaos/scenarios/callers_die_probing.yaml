# Coordinators die while they hold permits of a half-open breaker. These permits must come back.
# Otherwise the breaker waits for their outcomes in vain, and counts them as failures of a stage
# that works.
about: Coordinators die of their messages and of kills while a breaker opens, probes and closes.
nodes: 1
load: {rate: 150/s, contents: 20, fresh: 100%}
time: {before: 5s, during: 12s, after: 10s}
expect: {good: 97%, p99: 100ms, good_during: 60%, recovery: 3s}
config:
  breaker.probes: 20
  compute.quarantine_time: 0s # quarantined requests would hide what this scenario tests
  node.scheduler_threads: 2 # live, a worker that hangs on the pool holds one thread
  supervision.max_restarts: 100000
  supervision.root_max_restarts: 100000
faults:
  - fault: hang
    target: "*/grammar/workers/*"
    every: 3s
    lasts: 1500ms
  - fault: crash
    how: kill
    target: "*/coordinators/*"
    every: 100ms
  - fault: crash
    name: crash_on_answer
    how: exception
    share: 8%
    target: "*/coordinators/*"
never: [probe_lost]
sometimes: [restart, breaker_open, breaker_closed]
