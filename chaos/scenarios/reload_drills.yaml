about: Nothing fails. An operator reloads a node that was started with rate limits and with defaults of its own.
nodes: 1
load: {rate: 20/s}
time: {before: 2s, during: 2s, after: 2s}
config:
  rate_limit.per_client: 50
  rate_limit.client_burst: 30
  discovery.level: strict
  discovery.deadline: 200ms
  supervision.period: 1s
drills: [reload, reload, reload]
