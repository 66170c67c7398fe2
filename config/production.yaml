# For a server: log lines as JSON, a thread for each core,
# only signed models in the registry, and guards for served models.
node:
  scheduler_threads: 0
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
