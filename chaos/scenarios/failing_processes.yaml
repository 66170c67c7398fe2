about: The process of an isolated worker has segfaults, endless loops and leaks. No call fails.
workload: isolated
load: {rate: 100/s, deadline: 3s}
time: {before: 2s, during: 10s, after: 4s}
expect: {good: 100%, p99: 1s, good_during: 100%}
faults:
  - {fault: segfault, every: 1s, until: 3500ms}
  - {fault: hang, target: "*/squares/workers/*", from: 4s, every: 1500ms, until: 6500ms}
  - {fault: leak, from: 7s, every: 1500ms}
sometimes: [restart]
never: [node_restart]
