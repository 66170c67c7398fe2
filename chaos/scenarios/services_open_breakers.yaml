about: An operator opens the circuit breakers of plain services for two seconds.
workload: services
load: {rate: 200/s, deadline: 100ms}
time: {before: 2s, during: 8s, after: 4s}
expect: {good_during: 70%}
faults:
  - {fault: operator_order, order: open, from: 2s, lasts: 2s}
sometimes: [unavailable]
