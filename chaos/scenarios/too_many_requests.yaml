# A rate limit for all clients must hold exactly, reject requests at once, and allow them again
# when the clients slow down. Each node gets 100 requests a second and allows 120. When the clock
# of a node runs at half speed, the node sees twice as many.
about: The node may be asked 120 times a second and is asked 100 times; then its clock goes half as fast, and for it they ask twice as often.
nodes: 2
load: {rate: 200/s, contents: 20, fresh: 20%}
time: {before: 5s, during: 10s, after: 10s}
expect: {good: 95%, p99: 100ms, good_during: 40%, recovery: 3s}
config:
  rate_limit.total: 120
  rate_limit.total_burst: 60
faults:
  - fault: clock_skew
    drift: -0.5
    target: "n1/*"
  - fault: node_crash
    target: "n2/*"
    down: 1s
    every: 5s
sometimes: [overloaded, node_restart]
