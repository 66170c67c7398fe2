about: Nothing fails. An operator plays drills on a node whose times and limits all differ from their defaults.
nodes: 1
load: {rate: 20/s}
time: {before: 2s, during: 2s, after: 2s}
config:
  node.drain_time: 1300ms
  discovery.waiting_limit: 3000
  admission.least: 3
  admission.most: 3
  admission.waiting: 6
  admission.target: 13ms
  admission.interval: 70ms
  breaker.slow_call: 35ms
  breaker.open_time: 1700ms
  cache.late_time: 600ms
  compute.pool_cost: 300us
  compute.kills_limit: 3
  compute.quarantine_time: 4s
  sla.objective: 0.95
  sla.window: 15s
  supervision.period: 2s
drills: [queues, breakers, failing_stage, breaker_history, breaker_window, plans, late_work, poison, deadlines, stop]
