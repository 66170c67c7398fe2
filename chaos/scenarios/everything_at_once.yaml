# The worst case. No answer needs to be fast or complete, but every request must get exactly one,
# and the system must recover.
about: Five nodes, and faults of messages, actors, clocks, disks and nodes at the same time.
nodes: 5
load: {rate: 200/s, contents: 30, fresh: 20%}
time: {before: 5s, during: 30s, after: 15s}
expect: {good: 99%, p99: 100ms, good_during: 20%, recovery: 5s}
config:
  supervision.max_restarts: 1000
  supervision.root_max_restarts: 1000
faults:
  - fault: latency
    share: 20%
  - fault: loss
    share: 1%
  - fault: duplication
    share: 5%
  - fault: reordering
    share: 10%
  - fault: crash
    how: kill
    every: 300ms
  - fault: crash
    name: throwing
    how: exception
    share: 1%
    target: "*/workers/*"
  - fault: hang
    every: 4s
    lasts: 500ms
    target: "*/grammar/workers/*"
  - fault: cascade
    every: 5s
  - fault: byzantine
    share: 2%
  - fault: corruption
    share: 2%
  - fault: cpu_spike
    factor: 5
    every: 6s
    lasts: 2s
  - fault: clock_skew
    drift: 0.05
    target: "n2/"
  - fault: clock_jump
    by: 20ms
    every: 3s
  - fault: pause
    every: 6s
    lasts: 300ms
  - fault: node_crash
    every: 8s
  - fault: memory_leak
    each: 256KiB
  - fault: disk_full
    every: 5s
    lasts: 2s
  - fault: slow_disk
    from: 3s
    every: 5s
    lasts: 2s
sometimes: [restart, deadline, partial, node_restart]
