# Every key of Troupe with its default. Made from runtime/config/keys.cpp; a test compares the two.
# Overlaid by <environment>.yaml, a file of yours (--config), TROUPE__SECTION__KEY variables and the
# command line. Durations: ns us ms s m h. Sizes: B KiB MiB GiB. `troupe config show` says what holds.

node:
  # name of this node in logs and answers
  name: troupe
  # threads of the actor pool: 1 when embedded, 2 or more for a server
  scheduler_threads: 1
  # messages that an actor may handle before it yields its thread
  max_throughput: 5
  # how long a stop waits for running requests
  drain_time: 2s
  # how long the tree may take to end; what has not ended then is left behind
  stop_time: 10s
  # root of all random numbers of the runtime
  seed: 1

log:
  # the least important lines written
  level: info
  # for eyes, or one JSON object a line
  format: text
  # stderr, stdout or the path of a file
  file: stderr
  # lines held for the writer; beyond it the oldest are lost, and counted
  waiting_lines: 8192

http:
  # whether the node answers HTTP; `troupe node` switches it on
  enabled: false
  # IPv4 or IPv6 address to listen on; any but loopback needs http.token_file
  address: 127.0.0.1
  # port to listen on; 0 takes any free one
  port: 8080
  # connections served at once; each may hold one body of http.body_limit_bytes
  threads: 8
  # larger request bodies are refused with status 413
  body_limit_bytes: 64MiB
  # to receive a whole request, and again to send its answer
  request_time: 10s
  # file with the bearer token that clients must send; empty: no authentication
  token_file: ""
  # header in which a trusted proxy names the client; empty: clients are addresses
  client_header: ""

discovery:
  # how much to spend on a request that names no mode
  mode: balanced
  # how strictly messages are validated
  level: standard
  # for a request that names no deadline
  deadline: 100ms
  # the longest deadline that a client may ask for over HTTP
  deadline_limit: 1m
  # actors that run requests; one for each pool thread is enough
  coordinators: 1
  # requests accepted and not yet answered, for each coordinator
  waiting_limit: 10000

admission:
  # requests that a coordinator works on at once, whatever its limit has learnt
  least: 4
  # the same, at most; the limit between follows how long requests take
  most: 200
  # requests that wait for their turn; more are refused as overloaded
  waiting: 1024
  # in overload, who would wait longer is refused
  target: 20ms
  # longest wait above the target for so long, not shrinking, is overload; nobody waits longer at all
  interval: 100ms

rate_limit:
  # requests a second that one client may make; 0: as many as it likes
  per_client: 0
  # requests that one client may make at once after a rest
  client_burst: 200
  # requests a second that all clients together may make; 0: no limit
  total: 0
  # requests that all clients together may make at once after a rest
  total_burst: 2000
  # clients that are remembered; the one that asked longest ago is forgotten first
  clients: 10000

breaker:
  # whether a stage that fails or is slow is left alone for a while
  enabled: true
  # share of failed calls that opens a stage's breaker
  failure_threshold: 0.5
  # share of slow calls that opens it
  slow_threshold: 0.8
  # a call that takes longer, and eight times as long as predicted, is slow; a stage that answers nothing for so long is silent
  slow_call: 50ms
  # calls in a row to a silent stage that open its breaker, whatever the share; 0: none
  silent_calls: 4
  # latest calls that are judged
  calls: 100
  # calls before anything is judged
  minimum_calls: 20
  # how long an open breaker refuses before it lets some calls try
  open_time: 1s
  # calls that try, and decide
  probes: 5
  # thresholds rise above what is usual: mean and three deviations of the past windows
  adaptive: false

bulkhead:
  # jobs of one stage that a coordinator has under way
  concurrent: 64
  # jobs of one stage that wait for their turn; beyond it the stage is skipped
  waiting: 256

retry:
  # extra attempts, as a share of the first ones of the last 10 s
  share: 0.1
  # part of them that may be second attempts at slow jobs; 0: none
  hedge_share: 0.05
  # extra attempts in 10 s that are allowed however few the first ones are
  reserve: 10
  # before a job that killed its worker is sent again: drawn from 0 to this, doubling
  pause: 1ms
  # the pause doubles no further than to this
  longest_pause: 100ms

compute:
  # detached workers of each stage, for jobs above compute.pool_cost
  workers_per_stage: 2
  # jobs predicted below it stay on the actor pool
  pool_cost: 200us
  # jobs parked or queued, for each router
  waiting_limit: 4096
  # deaths caused by one job that make it poisonous
  kills_limit: 2
  # how long content that was poisonous twice is refused at once; 0s: not at all
  quarantine_time: 5m
  # how the system schedules detached workers
  priority: normal

supervision:
  # more restarts within supervision.period and the supervisor gives up
  max_restarts: 5
  # the window in which restarts are counted
  period: 30s
  # the same limit for the root of the tree
  root_max_restarts: 3
  # pause before the second restart in a row, doubled each time; 0s: restart at once
  backoff_base: 0s
  # the longest such pause
  backoff_max: 10s
  # for each child to end; then it is killed
  shutdown_time: 5s

cache:
  # whether repeated requests are answered from memory
  enabled: true
  # actors that share the cache; one for each pool thread is enough
  shards: 1
  # memory for cached answers, over all shards
  bytes: 64MiB
  # memory for answers that callers' threads repeat, and as much for the gateway's; 0B: none
  near_bytes: 8MiB
  # how long an answer may be repeated
  time_to_live: 5m
  # share by which each answer's time to live is longer or shorter, drawn
  jitter: 0.1
  # how long after that it is still repeated, while one request computes it anew
  stale_while_revalidate: 30s
  # how long after that it is kept for requests that have no other answer
  stale_if_error: 1h
  # how long an error that is a property of the input is repeated
  negative_time: 10s
  # to make whole for the cache, in idle time, what was too late for its caller; 0s: off
  late_time: 1s
  # where answers are kept: in this process, in Redis (memory stands in), or in both
  tier: memory
  # host of Redis; the connection is not encrypted
  redis_address: 127.0.0.1
  # port of Redis
  redis_port: 6379
  # file with the password for Redis; empty: none is sent
  redis_password_file: ""
  # for each call; then memory serves alone
  redis_timeout: 5ms
  # calls on their way to Redis; more are not made
  redis_pipeline: 256
  # file of saved answers, or http://address:port of a running node, to begin with
  warm_from: ""
  # file with the bearer token of that node; empty: none is sent
  warm_token_file: ""
  # for it, after which the node says that it is ready in any case
  warm_time: 2s
  # file for the answers that are held when the node stops; empty: none is written
  save_to: ""

sla:
  # share of requests that must be answered in time
  objective: 0.999
  # over which the share is taken
  window: 5m

ingest:
  # kept of each traffic group; the rest is sampled and counted
  group_budget_bytes: 64MiB
  # kept of each traffic group; the rest is sampled and counted
  group_budget_messages: 100000
  # out-of-order bytes held for each TCP stream
  stream_budget_bytes: 1MiB
  # of one message; longer ones are cut and counted
  message_limit_bytes: 64KiB

models:
  # file of the classifier's model; a relative path starts at the configuration's models/
  classifier: classifier.model
  # file of the weights that binary messages are cut into fields by; a node does not start without it
  grammar: grammar.model

chaos:
  # whether `troupe-chaos run --node` may pause and burden this node; not in production
  allowed: false
  # file with the key that it must show besides
  key_file: ""

# What this node promises, and watches; docs/sla.md explains the fields.
objectives:
  # callers have their answer before their deadline
  answered_in_time:
    metric: troupe_sla_answers_total{in_time="yes"}
    of: troupe_sla_answers_total
    kind: counter
    aggregation: share
    window: 24h
    target: 0.999
  # the slowest one in a hundred requests, each 10 s
  request_p99:
    metric: troupe_request_seconds
    kind: histogram
    aggregation: quantile
    quantile: 0.99
    operator: "<="
    threshold: 0.1
    window: 24h
    target: 0.99
  # requests that end without any result
  failed_requests:
    metric: troupe_requests_total{outcome="failed"}
    of: troupe_requests_total
    kind: counter
    aggregation: ratio
    operator: "<="
    threshold: 0.01
    window: 24h
    target: 0.99
  # requests that wait at the gateway
  queue:
    metric: troupe_router_waiting{router="gateway"}
    kind: gauge
    aggregation: value
    operator: "<"
    threshold: 1000
    window: 24h
    target: 0.99
  # how long the slowest one in a hundred waits before its work begins, each 10 s
  queue_wait:
    metric: troupe_queue_wait_seconds
    kind: histogram
    aggregation: quantile
    quantile: 0.99
    operator: "<="
    threshold: 0.02
    window: 24h
    target: 0.99
  # restarts of actors, each second
  restarts:
    metric: troupe_actor_restarts_total
    kind: counter
    aggregation: rate
    operator: "<="
    threshold: 0.2
    window: 24h
    target: 0.99
  # resident memory
  memory:
    metric: process_resident_memory_bytes
    kind: gauge
    aggregation: value
    operator: "<="
    threshold: 2147483648
    window: 24h
    target: 0.99
  # for traffic that repeats itself; switch it on where it does
  cache_hits:
    metric: troupe_cache_lookups_total{outcome="hit"}
    of: troupe_cache_lookups_total
    kind: counter
    aggregation: ratio
    operator: ">="
    threshold: 0.5
    window: 24h
    target: 0.95
    enabled: false
