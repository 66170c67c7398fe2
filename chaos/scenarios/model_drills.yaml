about: Nothing fails. An operator compares error budgets, predicted costs and trial calls with their models.
nodes: 1
load: {rate: 20/s}
time: {before: 2s, during: 2s, after: 2s}
config:
  breaker.probes: 3
  breaker.slow_threshold: 0.3
  breaker.silent_calls: 1
  supervision.period: 1s
drills: [budgets, costs, trial_calls, budgets, trial_calls]
