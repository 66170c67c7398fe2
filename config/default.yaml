# All configuration keys of Troupe with their defaults. Generated from the tables of keys; a
# test compares the two. Later sources override this file: <environment>.yaml, your own file
# (--config), variables such as TROUPE__HTTP__PORT, and the command line. `troupe config show`
# prints the result. Durations have the unit ns, us, ms, s, m or h, sizes B, KiB, MiB or GiB.

node:
  # name in logs and in a cluster, where the default stands for its host and cluster port
  name: troupe
  # threads of the actor pool; 0: one for each core, as `troupe node` has by default
  scheduler_threads: 1
  # messages that an actor may handle before it yields its thread
  max_throughput: 5
  # how long a stop waits for all kinds of accepted work
  drain_time: 25s
  # how long the actors may take to end; those that still run are then left behind
  stop_time: 10s
  # seed of all random numbers of the node
  seed: 1

log:
  # minimum level of the lines that are written
  level: info
  # text for people, or json with one object per line
  format: text
  # stderr, stdout or the path of a file
  file: stderr
  # lines that may wait for the writer; beyond that, the oldest are dropped and counted
  waiting_lines: 8192

http:
  # whether the node serves HTTP; `troupe node` enables it
  enabled: false
  # IPv4 or IPv6 address to listen on; any other than loopback needs http.token_file
  address: 127.0.0.1
  # port to listen on; 0 means any free port
  port: 8080
  # threads that decode requests and encode responses; connections need none
  threads: 4
  # larger request bodies are rejected with status 413
  body_limit_bytes: 64MiB
  # memory for all requests and responses; beyond it, the largest unfinished transfer ends
  buffer_bytes: 512MiB
  # time to receive a request or 4 KiB more of its body, and again to send the response
  request_time: 10s
  # how long a connection stays open without a request
  idle_time: 75s
  # open connections; beyond it, that which has waited longest for its client is closed
  max_connections: 16384
  # the same for the connections from one address
  client_connections: 12288
  # requests that wait for their response; further ones get status 503
  max_requests: 2048
  # the same for one client; further ones get status 429
  client_requests: 1024
  # successful requests that are logged per second; errors and commands always are
  access_log_rate: 20
  # file with the admin token, made if missing; `troupe node`: ~/.local/state/troupe/token
  token_file: ""
  # whether a node on loopback serves its status and discovery without a token
  trust_loopback: true
  # DNS names of this node with commas, or *; localhost and IP addresses are always allowed
  allowed_hosts: ""
  # certificate chain in PEM format; with it, the node speaks only TLS
  certificate_file: ""
  # private key of that certificate, in PEM format
  key_file: ""
  # header in which a trusted proxy names the client; empty: the address is used
  client_header: ""
  # whether only operators and admins may store findings and the like
  writes_need_operator: false
  # web sites whose pages may use /ofrep, with commas: https://shop.example.org
  ofrep_origins: ""
  # threads for connections; 0: one for every four node.scheduler_threads, from 1 to 16
  event_loops: 0
  # whether a TLS client that offers both protocols gets HTTP/2
  prefer_http2: true
  # after this time a client is asked to connect anew; 0: never
  max_connection_age: 0s
  # how long a busy node that stops still serves its connections, with its port closed
  handover_time: 1s
  # web sites whose pages may call services, with commas: https://shop.example.org
  allowed_origins: ""

retry:
  # additional attempts, as a fraction of the first attempts of the last 10 s
  share: 0.1
  # the same for second attempts at slow jobs, within retry.share; 0: none
  hedge_share: 0.05
  # additional attempts in 10 s that are always allowed
  reserve: 10
  # longest random pause before a job that killed its worker is retried; doubles each time
  pause: 1ms
  # upper limit of this pause
  longest_pause: 100ms

compute:
  # workers of each stage with a thread of their own, for jobs above compute.pool_cost
  workers_per_stage: 2
  # jobs with a lower predicted cost run on the actor pool
  pool_cost: 200us
  # jobs that may wait in each router
  waiting_limit: 4096
  # a job that has killed this many workers is poisoned and not tried again
  kills_limit: 2
  # how long content that was poisoned twice is rejected at once; 0s: not at all
  quarantine_time: 5m
  # how the operating system schedules workers with a thread of their own
  priority: normal

supervision:
  # restarts within supervision.period; with one more, the supervisor gives up
  max_restarts: 5
  # period in which restarts are counted
  period: 30s
  # the same limit for the root supervisor
  root_max_restarts: 3
  # pause before the second restart in a row, doubled each time; 0s: restart at once
  backoff_base: 0s
  # longest pause before a restart
  backoff_max: 10s
  # time for each actor to end; after that it is killed
  shutdown_time: 5s

chaos:
  # whether `troupe-chaos run --node` may pause this node and load it; not for production
  allowed: false
  # file with the key that troupe-chaos must send
  key_file: ""

discovery:
  # mode of requests that name none: how much time to spend
  mode: balanced
  # how strictly messages are validated if the request does not say it
  level: standard
  # deadline of requests that name none
  deadline: 100ms
  # longest deadline that a client may request over HTTP
  deadline_limit: 1m
  # actors that run requests; one per thread of the actor pool is enough
  coordinators: 1
  # requests that each coordinator may have accepted and not yet answered
  waiting_limit: 10000

admission:
  # minimum of the limit of requests that a coordinator runs at the same time
  least: 4
  # maximum of this limit; in between it adapts to how long requests take
  most: 200
  # requests that may wait to be run; further ones are rejected as overloaded
  waiting: 1024
  # longest wait during overload; requests that would wait longer are rejected
  target: 20ms
  # longest wait otherwise; if waits stay above the target for so long, it is overload
  interval: 100ms

rate_limit:
  # requests per second that one client may send; 0: no limit
  per_client: 0
  # requests that one client may send at once after a pause
  client_burst: 200
  # requests per second that all clients together may send; 0: no limit
  total: 0
  # requests that all clients together may send at once after a pause
  total_burst: 2000
  # clients that are remembered; the one with the oldest last request is forgotten first
  clients: 10000

breaker:
  # whether a circuit breaker stops calls to a stage that fails or is slow
  enabled: true
  # fraction of failed calls that opens the breaker of a stage
  failure_threshold: 0.5
  # fraction of slow calls that opens it
  slow_threshold: 0.8
  # a call that takes longer, and 8 times its predicted cost, is slow
  slow_call: 50ms
  # unanswered calls in a row, to a stage silent for slow_call, that open it; 0: no such rule
  silent_calls: 4
  # number of latest calls that are evaluated
  calls: 100
  # calls that are necessary before the fractions are evaluated
  minimum_calls: 20
  # how long an open breaker rejects all calls before it permits trial calls
  open_time: 1s
  # number of trial calls; their outcomes decide whether the breaker closes
  probes: 5
  # whether thresholds follow past calls: their mean plus three standard deviations
  adaptive: false

bulkhead:
  # jobs of one stage that a coordinator may have running
  concurrent: 64
  # jobs of one stage that may wait to be run; beyond that, the stage is skipped
  waiting: 256

cache:
  # whether answers are stored and returned again for equal requests
  enabled: true
  # actors that share the cache; one per thread of the actor pool is enough
  shards: 1
  # memory for stored answers, over all shards
  bytes: 64MiB
  # memory of each of: process cache, coordinator router's cache, repeated HTTP requests; 0B: none
  near_bytes: 8MiB
  # how long an answer is fresh
  time_to_live: 5m
  # largest random fraction by which the time to live is longer or shorter
  jitter: 0.1
  # how long after that an answer is still returned, while it is recomputed
  stale_while_revalidate: 30s
  # how long after its time to live an answer is kept for requests that get no other
  stale_if_error: 1h
  # how long an error that is a property of the input is returned again
  negative_time: 10s
  # time to complete a partial result for the cache, in the background; 0s: off
  late_time: 1s
  # where answers are stored: in memory, in Redis (memory is the fallback), or in both
  tier: memory
  # host of Redis
  redis_address: 127.0.0.1
  # port of Redis
  redis_port: 6379
  # user of Redis's access control list; empty: its default user
  redis_user: ""
  # file with the password for Redis; empty: none is sent
  redis_password_file: ""
  # whether the connection to Redis uses TLS; a password beyond loopback needs it
  redis_tls: false
  # CAs for the certificate of Redis, in PEM; empty: those of the system
  redis_ca_file: ""
  # certificate that the node shows to Redis, in PEM; empty: none
  redis_certificate_file: ""
  # its private key, in PEM
  redis_key_file: ""
  # timeout of each call to Redis; after that, memory is used alone
  redis_timeout: 5ms
  # calls to Redis that may be without a reply; further calls are not made
  redis_pipeline: 256
  # file, or http://address:port of a running node, with answers to start with
  warm_from: ""
  # file with the bearer token of that node; empty: none is sent
  warm_token_file: ""
  # how long loading these answers may delay the readiness of the node
  warm_time: 2s
  # file to which the answers are written when the node stops; empty: none
  save_to: ""

sla:
  # fraction of requests that must be answered in time
  objective: 0.999
  # period over which this fraction is measured
  window: 5m

ingest:
  # bytes kept of each traffic group; the rest is sampled and counted
  group_budget_bytes: 64MiB
  # messages kept of each traffic group; the rest is sampled and counted
  group_budget_messages: 100000
  # out-of-order bytes that are held for each TCP stream
  stream_budget_bytes: 1MiB
  # maximum size of a message; longer ones are truncated and counted
  message_limit_bytes: 64KiB

models:
  # model file of the classifier; a relative path starts at models/ beside default.yaml
  classifier: classifier.model
  # file of own protocol names, from `troupe train classifier --add`; empty means none
  names: ""
  # model file with the weights for field boundaries
  grammar: grammar.model
  # whether stored versions need a signature too; new ones do once a key is trusted
  require_signatures: false
  # public keys of minisign (RW...); if there are any, those of `models trust` do not count
  trusted_keys: []
  # ids of keys that no longer count, besides those of `models revoke`
  revoked_keys: []
  # all files of one version in the registry; http.body_limit_bytes must be larger
  max_bytes: 48MiB
  # for the data of served models beyond max_bytes; empty is store.file with .models added
  folder: ""
  # all files of one version in that folder
  max_folder_bytes: 64GiB

rollouts:
  # how long a new version may load, or run on no node, before it is rolled back
  ready_time: 1m
  # how long a replaced model stays loaded, so that a rollback acts at once
  keep_previous: 1h
  # the only places from which the node takes new code, as FOLDER/SERVICE/VERSION
  code_folders: []

cluster:
  # address and port for other nodes, such as 127.0.0.1:7000; beyond loopback it needs TLS
  listen: ""
  # hosts and ports of other nodes, with commas; all addresses of a DNS name are used
  join: ""
  # host and port by which others reach this node, if they differ from cluster.listen
  advertise: ""
  # nodes of clusters with different names reject each other
  name: troupe
  # nodes get keys in proportion to this number
  capacity: 100
  # a member is suspect after 5 to 7 intervals, and down after 20
  heartbeat_interval: 200ms
  # a singleton whose node has failed runs elsewhere after this time
  lease_time: 5s
  # how long the links stay awake after an event; 100us speeds up calls and may cost a core
  busy_poll: 0s
  # further nodes are rejected
  max_members: 256
  # in-flight calls to other nodes, and as many from them; more get `overloaded`
  max_calls: 10000
  # larger requests and responses get `too_large`
  message_limit_bytes: 16MiB
  # certificate for the name of this node, in PEM format; it is read again every 10 s
  certificate_file: ""
  # private key of that certificate
  key_file: ""
  # certificates of the authorities that sign for the nodes of this cluster, and no others
  ca_file: ""
  # secret that members without TLS prove; empty: cluster-secret in the state folder
  secret_file: ""

store:
  # connection string of PostgreSQL, without a password; if it is empty, SQLite is used
  postgresql: ""
  # file with the password for PostgreSQL
  password_file: ""
  # SQLite database; empty means the program's own file in ~/.local/state/troupe
  file: ""
  # file for writes that wait until the database is back; empty means beside store.file
  outbox_file: ""
  # connections to PostgreSQL
  connections: 4
  # time for each call to the database
  timeout: 2s
  # values that are kept in memory, to be read while the database is down
  snapshot_bytes: 16MiB

# Objectives that the node watches; docs/guides/sla.md explains the fields.
objectives:
  # fraction of answers before the caller's deadline
  answered_in_time:
    metric: troupe_sla_answers_total{in_time="yes"}
    of: troupe_sla_answers_total
    kind: counter
    aggregation: share
    window: 24h
    target: 0.999
  # 99th percentile of the time from request to answer, for each 10 s
  request_p99:
    metric: troupe_request_seconds
    kind: histogram
    aggregation: quantile
    quantile: 0.99
    operator: "<="
    threshold: 0.1
    window: 24h
    target: 0.99
  # fraction of requests that end without any result, for each 10 s
  failed_requests:
    metric: troupe_requests_total{outcome="failed"}
    of: troupe_requests_total
    kind: counter
    aggregation: ratio
    operator: "<="
    threshold: 0.01
    window: 24h
    target: 0.99
  # requests that wait for a coordinator
  queue:
    metric: troupe_router_waiting{router="gateway"}
    kind: gauge
    aggregation: value
    operator: "<"
    threshold: 1000
    window: 24h
    target: 0.99
  # 99th percentile of the time that requests wait before their work begins, for each 10 s
  queue_wait:
    metric: troupe_queue_wait_seconds
    kind: histogram
    aggregation: quantile
    quantile: 0.99
    operator: "<="
    threshold: 0.02
    window: 24h
    target: 0.99
  # hit ratio of the cache; enable it if requests repeat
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
  # restarts of actors per second
  restarts:
    metric: troupe_actor_restarts_total
    kind: counter
    aggregation: rate
    operator: "<="
    threshold: 0.2
    window: 24h
    target: 0.99
  # resident memory in bytes
  memory:
    metric: process_resident_memory_bytes
    kind: gauge
    aggregation: value
    operator: "<="
    threshold: 2147483648
    window: 24h
    target: 0.99
