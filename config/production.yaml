# For a server: log lines as JSON, two threads in the actor pool, more time for running requests
# when the node stops, and only signed models in the registry.
node:
  scheduler_threads: 0
  drain_time: 10s
log:
  format: json
http:
  enabled: true
discovery:
  coordinators: 2
compute:
  workers_per_stage: 2
  priority: idle  # computations never delay cached answers; use nice if other programs need the CPU
cache:
  shards: 2
  bytes: 256MiB
models:
  require_signatures: true
