about: The workers of a plain service leak memory until their node is ended.
workload: services
load: {rate: 200/s, deadline: 100ms}
time: {before: 2s, during: 8s, after: 4s}
expect: {good_during: 85%}
faults:
  - {fault: memory_leak, target: "*/prices/*", limit: 1GiB}
sometimes: [node_restart]
