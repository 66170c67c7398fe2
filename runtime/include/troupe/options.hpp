#pragma once

#include <troupe/ids.hpp>
#include <troupe/log.hpp>
#include <troupe/objective.hpp>

#include <any>
#include <chrono>
#include <cstdint>
#include <list>
#include <memory>
#include <string>
#include <vector>

namespace troupe {

// The typed configuration: one struct for each section of config/default.yaml, one member for each
// key, with its default. The key `http.port` is the member `options::http.port`.
//
//   troupe::options settings;
//   settings.config_folder = "/usr/share/troupe/config";  // where the models are
//   settings.discovery.deadline = std::chrono::milliseconds(20);
//   troupe::node node(settings);
//
// `load_options` (troupe/load_options.hpp) reads the values from files, variables and the command
// line, and checks them against the ranges in docs/reference/configuration.md. In YAML, durations and sizes
// carry their unit (`100ms`, `64MiB`). All structs are plain values, and a node keeps its own copy.

struct node_section {
  std::string name = "troupe";
  std::uint32_t scheduler_threads = 1;  // CAF pool: 1 when embedded, 2 or more for a server
  std::uint32_t max_throughput = 5;     // messages an actor may handle before it yields its thread
  // How long a stop waits for all kinds of accepted work.
  std::chrono::nanoseconds drain_time = std::chrono::seconds(25);
  // How long the supervision tree may take to end. Actors that have not ended are left behind.
  std::chrono::nanoseconds stop_time = std::chrono::seconds(10);
  std::uint64_t seed = 1;  // root of all random numbers of the runtime
};

struct log_section {
  std::string level = "info";   // trace, debug, info, warn, error, off
  std::string format = "text";  // text, json
  std::string file = "stderr";  // stderr, stdout or a path
  // Lines that wait for the writer. Beyond that the oldest are lost, and counted.
  std::uint32_t waiting_lines = 8192;
  // Takes the log of the node instead of the file, so that it appears in the program's own log. Not a
  // key: only a program can set it. It decides itself which levels it wants.
  std::shared_ptr<log_sink> sink = {};
};

struct http_section {
  bool enabled = false;  // `troupe node` switches it on
  std::string address = "127.0.0.1";
  std::uint16_t port = 8080;                      // 0: any free port
  std::uint32_t threads = 4;                      // for handlers; connections need none
  std::uint64_t body_limit_bytes = 64ULL << 20U;  // larger bodies are rejected with status 413
  std::uint64_t buffer_bytes = 512ULL << 20U;     // of all requests and responses in memory
  // Time to receive a request or the next 4 KiB of its body, and again to send its answer.
  std::chrono::nanoseconds request_time = std::chrono::seconds(10);
  // Time between two requests. It is longer than the minute after which load balancers close.
  std::chrono::nanoseconds idle_time = std::chrono::seconds(75);
  // Above these two, the connection that has waited longest for its client is closed.
  std::uint32_t max_connections = 16'384;
  std::uint32_t client_connections = 12'288;  // from one address
  std::uint32_t max_requests = 2048;          // at handlers; further ones get status 503
  std::uint32_t client_requests = 1024;       // the same for one client, with status 429
  std::uint32_t access_log_rate = 20;         // successful requests that are logged per second
  // File with the token of the administrator; it is created if it is missing. Without one, the node
  // listens only on loopback, and nobody can use the paths that always need a token.
  std::string token_file;
  bool trust_loopback = true;    // whether a node on loopback serves harmless paths without a token
  std::string allowed_hosts;     // DNS names of this node, with commas between them
  std::string certificate_file;  // with these two files in PEM format, the node speaks only TLS
  std::string key_file;
  std::string client_header;          // header in which a trusted proxy names the client
  bool writes_need_operator = false;  // whether viewers and callers without a token store nothing
  std::string ofrep_origins = {};     // web sites that may use /ofrep, with commas between them
  // Threads that serve the connections. 0: one for every four `node.scheduler_threads`, from 1 to 16.
  std::uint32_t event_loops = 0;
  bool prefer_http2 = true;  // for a client that offers both protocols in its TLS handshake
  // After about this time, a client is asked to connect anew. 0: never.
  std::chrono::nanoseconds max_connection_age{0};
  // How long a node that stops under load still serves its connections, with its port closed. 0: not at all.
  std::chrono::nanoseconds handover_time = std::chrono::seconds(1);
  // Web sites whose pages may use the routes that have `admits_origins`, with commas between them.
  std::string allowed_origins = {};
};

struct discovery_section {
  std::string mode = "balanced";   // fast, balanced, accurate
  std::string level = "standard";  // basic, standard, strict, enterprise
  std::chrono::nanoseconds deadline = std::chrono::milliseconds(100);
  // The longest deadline that a client may ask for over HTTP.
  std::chrono::nanoseconds deadline_limit = std::chrono::minutes(1);
  std::uint32_t coordinators = 1;
  std::uint32_t waiting_limit = 10'000;  // requests accepted and not yet answered, per coordinator
};

/// Limits of each coordinator; see runtime/include/troupe/resilience/admission.hpp.
struct admission_section {
  // Requests that run at once: the limit adapts to how long they take, between `least` and `most`.
  std::uint32_t least = 4;
  std::uint32_t most = 200;
  std::uint32_t waiting = 1024;  // requests that wait for admission
  // The longest wait during overload.
  std::chrono::nanoseconds target = std::chrono::milliseconds(20);
  // The longest wait otherwise. Waits above `target` for this long are overload.
  std::chrono::nanoseconds interval = std::chrono::milliseconds(100);
};

/// Rates are in requests per second; 0 means no limit. A burst is the number of requests that may
/// come at once after a pause.
struct rate_limit_section {
  std::uint32_t per_client = 0;
  std::uint32_t client_burst = 200;
  std::uint32_t total = 0;
  std::uint32_t total_burst = 2'000;
  std::uint32_t clients = 10'000;  // clients that are remembered

  friend bool operator==(const rate_limit_section&, const rate_limit_section&) = default;
};

/// Each stage has its own circuit breaker.
struct breaker_section {
  bool enabled = true;
  double failure_threshold = 0.5;  // fraction of failed calls that opens the breaker
  double slow_threshold = 0.8;     // fraction of slow calls that opens it
  // Half of the default deadline: a longer call leaves no time for the stages after it.
  std::chrono::nanoseconds slow_call = std::chrono::milliseconds(50);
  // Calls in a row to an unresponsive stage that open the breaker, whatever the fractions. The
  // default is `admission.least`, the calls that always run at once. 0: no such rule.
  std::uint32_t silent_calls = 4;
  std::uint32_t calls = 100;         // size of the window: the latest calls
  std::uint32_t minimum_calls = 20;  // calls before the fractions count
  std::chrono::nanoseconds open_time = std::chrono::seconds(1);  // before trial calls are allowed
  std::uint32_t probes = 5;                                      // trial calls
  bool adaptive = false;                                         // thresholds adapt to past calls
};

/// Bounds the jobs of one stage for each coordinator.
struct bulkhead_section {
  std::uint32_t concurrent = 64;  // jobs that run
  std::uint32_t waiting = 256;    // jobs that wait for one of them to end
};

/// Second attempts of a stage's router: retries of jobs that killed their worker, and hedges.
struct retry_section {
  double share = 0.1;          // second attempts as a fraction of the first ones of the last 10 s
  double hedge_share = 0.05;   // the same for hedges, within `share`; 0: no hedges
  std::uint32_t reserve = 10;  // retries in 10 s that are always allowed
  // The pause before a retry is random. Its upper bound starts with `pause` and doubles up to
  // `longest_pause`.
  std::chrono::nanoseconds pause = std::chrono::milliseconds(1);
  std::chrono::nanoseconds longest_pause = std::chrono::milliseconds(100);
};

struct compute_section {
  std::uint32_t workers_per_stage = 2;  // workers on threads of their own
  // Jobs with a lower predicted cost stay on the actor pool.
  std::chrono::nanoseconds pool_cost = std::chrono::microseconds(200);
  std::uint32_t waiting_limit = 4096;  // jobs parked or queued, per router
  std::uint32_t kills_limit = 2;       // a job that has killed this many workers is poisoned
  // How long content that was poisoned twice is rejected at once.
  std::chrono::nanoseconds quarantine_time = std::chrono::minutes(5);
  std::string priority = "normal";  // normal, nice, idle: how the system schedules these workers
};

struct supervision_section {
  std::uint32_t max_restarts = 5;  // with more restarts within `period` the supervisor gives up
  std::chrono::nanoseconds period = std::chrono::seconds(30);
  std::uint32_t root_max_restarts = 3;
  std::chrono::nanoseconds backoff_base{0};  // 0: restart at once
  std::chrono::nanoseconds backoff_max = std::chrono::seconds(10);
  // Time for each child to end. After that it is killed.
  std::chrono::nanoseconds shutdown_time = std::chrono::seconds(5);
};

struct cache_section {
  bool enabled = true;
  std::uint32_t shards = 1;
  std::uint64_t bytes = 64ULL << 20U;  // over all shards
  // Size of the process cache, and again of the coordinator router's cache. Both are asked before
  // the shards.
  std::uint64_t near_bytes = 8ULL << 20U;
  std::chrono::nanoseconds time_to_live = std::chrono::minutes(5);
  double jitter = 0.1;  // entries live time_to_live * U(1 - jitter, 1 + jitter)
  std::chrono::nanoseconds stale_while_revalidate = std::chrono::seconds(30);
  std::chrono::nanoseconds stale_if_error = std::chrono::hours(1);
  std::chrono::nanoseconds negative_time = std::chrono::seconds(10);
  // Time to complete a partial result in the background. 0: partial results are not completed.
  std::chrono::nanoseconds late_time = std::chrono::seconds(1);
  std::string tier = "memory";  // memory, redis, hybrid
  std::string redis_address = "127.0.0.1";
  std::uint16_t redis_port = 6379;
  std::string redis_password_file;
  std::chrono::nanoseconds redis_timeout = std::chrono::milliseconds(5);  // for each call
  std::uint32_t redis_pipeline = 256;                                     // calls without a reply
  std::string warm_from;        // a file of saved answers, or the address of a running node
  std::string warm_token_file;  // file with the bearer token of that node; empty: none is sent
  std::chrono::nanoseconds warm_time = std::chrono::seconds(2);
  std::string save_to;  // file for the answers that are held when the node stops; empty: none
};

struct sla_section {
  double objective = 0.999;  // fraction of requests that must be answered in time
  std::chrono::nanoseconds window = std::chrono::minutes(5);
};

struct ingest_section {
  std::uint64_t group_budget_bytes = 64ULL << 20U;  // kept per traffic group, the rest is sampled
  std::uint32_t group_budget_messages = 100'000;
  std::uint64_t stream_budget_bytes = 1ULL << 20U;  // out-of-order bytes held per TCP stream
  std::uint32_t message_limit_bytes = 64U << 10U;   // longer messages are cut, and counted
};

/// Paths of the model files. Relative ones start at the folder models/ beside the configuration.
struct models_section {
  std::string classifier = "classifier.model";
  std::string grammar = "grammar.model";
  std::string names;  // the user's own protocol names; empty means none
};

/// Faults that `troupe-chaos` injects from outside. A node never injects any itself.
struct chaos_section {
  bool allowed = false;
  std::string key_file;
};

/// Makes a `cluster_node` a member of a cluster, see docs/guides/cluster.md.
struct cluster_section {
  std::string listen = {};  // the address and port for other nodes, such as "127.0.0.1:7000"
  std::string join = {};    // the seeds: hosts and ports of other nodes, with commas between them
  std::string advertise = {};  // the host and port by which others reach this node; empty: `listen`
  std::string name = "troupe";   // nodes of clusters with different names reject each other
  std::uint32_t capacity = 100;  // nodes get keys in proportion to this number
  // All time-outs of the membership are multiples of this interval.
  std::chrono::nanoseconds heartbeat_interval = std::chrono::milliseconds(200);
  // A singleton whose node has failed runs elsewhere after this time.
  std::chrono::nanoseconds lease_time = std::chrono::seconds(5);
  // After each event, the thread of the links stays awake for this long. That speeds up calls which follow
  // each other closely, and costs up to one core.
  std::chrono::nanoseconds busy_poll{0};
  std::uint32_t max_members = 256;
  std::uint32_t max_calls = 10'000;                // open calls to other nodes, and again from them
  std::uint32_t message_limit_bytes = 16U << 20U;  // of one request or response
  // These three files in PEM format are needed beyond loopback.
  std::string certificate_file = {};
  std::string key_file = {};
  std::string ca_file = {};
  // Members without TLS prove the secret in this file, which the first start makes. Empty: cluster-secret in
  // $XDG_STATE_HOME/troupe or ~/.local/state/troupe.
  std::string secret_file = {};

  [[nodiscard]] bool enabled() const noexcept { return !listen.empty() || !join.empty(); }
};

/// The database of a `durable_store`, see docs/guides/store.md.
struct store_section {
  std::string postgresql = {};  // a connection string without a password; empty: SQLite is used
  std::string password_file = {};
  // The SQLite database. Empty: the program's own file in $XDG_STATE_HOME/troupe or ~/.local/state/troupe.
  std::string file = {};
  std::string outbox_file = {};   // for writes that wait for the database; empty: beside `file`
  std::uint32_t connections = 4;  // to PostgreSQL
  std::chrono::nanoseconds timeout = std::chrono::seconds(2);  // for each call
  std::uint64_t snapshot_bytes = 16ULL
                                 << 20U;  // values that can be read while the database is down
};

/// The objectives that a node watches without any configuration, the same as in default.yaml. The
/// reference stays valid until the program ends. Thread-safe.
[[nodiscard]] const std::vector<objective>& built_in_objectives();

/// A key of the section `services`, which overrides an option of one service, see
/// `service_options`. The service checks it when it is added.
struct service_setting {
  std::string service;  // "pricing"
  std::string key;      // "workers" or "breaker.enabled"
  std::string value;
  std::string origin = "the program";  // for error messages: "shop.yaml:12"
};

/// What `node::reload` has found. Each line names one setting: "log.level: info -> debug".
struct reload_report {
  std::vector<std::string> changed;
  std::vector<std::string> needs_restart;  // these keep their old values until then
};

struct options {
  node_section node;
  log_section log;
  http_section http;
  discovery_section discovery;
  admission_section admission;
  rate_limit_section rate_limit;
  breaker_section breaker;
  bulkhead_section bulkhead;
  retry_section retry;
  compute_section compute;
  supervision_section supervision;
  cache_section cache;
  sla_section sla;
  ingest_section ingest;
  models_section models;
  chaos_section chaos;
  cluster_section cluster;
  store_section store;
  std::vector<objective> objectives = built_in_objectives();  // only the enabled ones
  std::vector<service_setting> services;  // in the order of their sources; the last one counts
  // Folder of default.yaml, where the models are looked up. This is not a key: the loader sets it.
  std::string config_folder;
  std::list<std::any> of_modules = {};  // one struct of each type; see `of`

  /// The struct with the settings of a module, see <troupe/settings.hpp>. It begins with its defaults:
  /// `settings.of<stock_settings>().reserve = 9;`
  template <class Settings>
  [[nodiscard]] Settings& of() {
    for (std::any& entry : of_modules) {
      if (auto* found = std::any_cast<Settings>(&entry)) return *found;
    }
    return of_modules.emplace_back().emplace<Settings>();
  }
  template <class Settings>
  [[nodiscard]] const Settings& of() const {
    for (const std::any& entry : of_modules) {
      if (const auto* found = std::any_cast<Settings>(&entry)) return *found;
    }
    static const Settings defaults{};
    return defaults;
  }
};

}  // namespace troupe
