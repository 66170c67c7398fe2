about: The machine of plain services is busy, its clock drifts and jumps, and its disk is slow and then full.
workload: services
load: {rate: 200/s, deadline: 100ms}
time: {before: 2s, during: 8s, after: 4s}
expect: {good_during: 99%}
faults:
  - {fault: cpu_spike, factor: 4}
  - {fault: clock_skew}
  - {fault: clock_jump, every: 2s}
  - {fault: cascade, target: "*/workers/*", depth: 2, every: 2s}
  - {fault: slow_disk, until: 3s}
  - {fault: disk_full, from: 3s}
sometimes: [restart]
