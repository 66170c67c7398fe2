# Without faults, and with load that the nodes can serve, every answer can be predicted.
about: Nothing happens to three nodes; each answer and each count is exactly as predicted.
nodes: 3
load: {rate: 60/s, contents: 10, fresh: 30%, deadline: 1s, other_modes: 30%}
time: {before: 5s, during: 20s, after: 5s}
expect: {good: 100%, p99: 200ms, good_during: 100%, predictable: true}
sometimes: [cached]
