#include "runtime/config/keys.hpp"

#include <algorithm>
#include <array>

#include "runtime/config/cluster_keys.hpp"
#include "runtime/config/key_makers.hpp"

namespace troupe {
namespace {

std::vector<config_key> make_keys() {
  using namespace key_makers;
  using o = options;
  std::vector<config_key> keys{
      text("node.name", slot_of<&o::node, &node_section::name>,
           "name in logs and in a cluster, where the default stands for its host and cluster port"),
      number("node.scheduler_threads", slot_of<&o::node, &node_section::scheduler_threads>, 1, 256,
             "threads of the actor pool: 1 when embedded, 2 or more for a server"),
      number("node.max_throughput", slot_of<&o::node, &node_section::max_throughput>, 1, 1000,
             "messages that an actor may handle before it yields its thread"),
      time("node.drain_time", slot_of<&o::node, &node_section::drain_time>, 0, hour,
           "how long a stop waits for running requests"),
      time("node.stop_time", slot_of<&o::node, &node_section::stop_time>, ms, hour,
           "how long the actors may take to end; those that still run are then left behind"),
      number("node.seed", slot_of<&o::node, &node_section::seed>, 0, 9007199254740992.0,
             "seed of all random numbers of the node"),

      text("log.level", slot_of<&o::log, &log_section::level>,
           "minimum level of the lines that "
           "are written",
           {"trace", "debug", "info", "warn", "error", "off"}),
      text("log.format", slot_of<&o::log, &log_section::format>,
           "text for people, or json with one object per line", {"text", "json"}),
      text("log.file", slot_of<&o::log, &log_section::file>,
           "stderr, stdout or the path of a file"),
      number("log.waiting_lines", slot_of<&o::log, &log_section::waiting_lines>, 16, 1 << 20U,
             "lines that may wait for the writer; beyond that, the oldest are dropped and counted"),

      flag("http.enabled", slot_of<&o::http, &http_section::enabled>,
           "whether the node serves HTTP; `troupe node` enables it"),
      text("http.address", slot_of<&o::http, &http_section::address>,
           "IPv4 or IPv6 address to listen on; any other than loopback needs http.token_file"),
      number("http.port", slot_of<&o::http, &http_section::port>, 0, 65535,
             "port to listen on; 0 means any free port"),
      number("http.threads", slot_of<&o::http, &http_section::threads>, 1, 1024,
             "threads that decode requests and encode responses; connections need none"),
      size("http.body_limit_bytes", slot_of<&o::http, &http_section::body_limit_bytes>, kib,
           2 * gib, "larger request bodies are rejected with status 413"),
      size(
          "http.buffer_bytes", slot_of<&o::http, &http_section::buffer_bytes>, mib, 1024 * gib,
          "memory for all requests and responses; beyond it, the largest unfinished transfer ends"),
      time("http.request_time", slot_of<&o::http, &http_section::request_time>, 100 * ms, hour,
           "time to receive a request, and again to send the response"),
      time("http.idle_time", slot_of<&o::http, &http_section::idle_time>, 100 * ms, hour,
           "how long a connection stays open without a request"),
      number("http.max_connections", slot_of<&o::http, &http_section::max_connections>, 16, 1e6,
             "open connections; beyond it, that which has waited longest for its client is closed"),
      number("http.client_connections", slot_of<&o::http, &http_section::client_connections>, 4,
             1e6, "the same for the connections from one address"),
      number("http.max_requests", slot_of<&o::http, &http_section::max_requests>, 1, 1e6,
             "requests that wait for their response; further ones get status 503"),
      number("http.client_requests", slot_of<&o::http, &http_section::client_requests>, 1, 1e6,
             "the same for one client; further ones get status 429"),
      number("http.access_log_rate", slot_of<&o::http, &http_section::access_log_rate>, 0, 1e6,
             "successful requests that are logged per second; errors and orders always are"),
      text(
          "http.token_file", slot_of<&o::http, &http_section::token_file>,
          "file with the admin token, made if missing; `troupe node`: ~/.local/state/troupe/token"),
      flag("http.trust_loopback", slot_of<&o::http, &http_section::trust_loopback>,
           "whether a node on loopback serves its status and discovery without a token"),
      text("http.allowed_hosts", slot_of<&o::http, &http_section::allowed_hosts>,
           "DNS names of this node with commas, or *; localhost and IP addresses are always "
           "allowed"),
      text("http.certificate_file", slot_of<&o::http, &http_section::certificate_file>,
           "certificate chain in PEM format; with it, the node speaks only TLS"),
      text("http.key_file", slot_of<&o::http, &http_section::key_file>,
           "private key of that certificate, in PEM format"),
      text("http.client_header", slot_of<&o::http, &http_section::client_header>,
           "header in which a trusted proxy names the client; empty: the address is used"),

      text("discovery.mode", slot_of<&o::discovery, &discovery_section::mode>,
           "mode of requests that name none: how much time to spend",
           {"fast", "balanced", "accurate"}),
      text("discovery.level", slot_of<&o::discovery, &discovery_section::level>,
           "how strictly messages are validated if the request does not say it",
           {"basic", "standard", "strict", "enterprise"}),
      time("discovery.deadline", slot_of<&o::discovery, &discovery_section::deadline>, ms, hour,
           "deadline of requests that name none"),
      time("discovery.deadline_limit", slot_of<&o::discovery, &discovery_section::deadline_limit>,
           ms, hour, "longest deadline that a client may request over HTTP"),
      number("discovery.coordinators", slot_of<&o::discovery, &discovery_section::coordinators>, 1,
             64, "actors that run requests; one per thread of the actor pool is enough"),
      number("discovery.waiting_limit", slot_of<&o::discovery, &discovery_section::waiting_limit>,
             1, 1'000'000, "requests that each coordinator may have accepted and not yet answered"),

      number("admission.least", slot_of<&o::admission, &admission_section::least>, 1, 10'000,
             "minimum of the limit of requests that a coordinator runs at the same time"),
      number("admission.most", slot_of<&o::admission, &admission_section::most>, 1, 10'000,
             "maximum of this limit; in between it adapts to how long requests take"),
      number("admission.waiting", slot_of<&o::admission, &admission_section::waiting>, 1, 1'000'000,
             "requests that may wait to be run; further ones are rejected as overloaded"),
      time("admission.target", slot_of<&o::admission, &admission_section::target>, ms, 60 * second,
           "longest wait during overload; requests that would wait longer are rejected"),
      time("admission.interval", slot_of<&o::admission, &admission_section::interval>, ms,
           60 * second,
           "longest wait otherwise; if waits stay above the target for so long, it is overload"),

      number("rate_limit.per_client", slot_of<&o::rate_limit, &rate_limit_section::per_client>, 0,
             1'000'000, "requests per second that one client may send; 0: no limit"),
      number("rate_limit.client_burst", slot_of<&o::rate_limit, &rate_limit_section::client_burst>,
             1, 1'000'000, "requests that one client may send at once after a pause"),
      number("rate_limit.total", slot_of<&o::rate_limit, &rate_limit_section::total>, 0, 1'000'000,
             "requests per second that all clients together may send; 0: no limit"),
      number("rate_limit.total_burst", slot_of<&o::rate_limit, &rate_limit_section::total_burst>, 1,
             1'000'000, "requests that all clients together may send at once after a pause"),
      number("rate_limit.clients", slot_of<&o::rate_limit, &rate_limit_section::clients>, 1,
             1'000'000,
             "clients that are remembered; the one with the oldest last request is forgotten "
             "first"),

      flag("breaker.enabled", slot_of<&o::breaker, &breaker_section::enabled>,
           "whether a circuit breaker stops calls to a stage that fails or is slow"),
      number("breaker.failure_threshold", slot_of<&o::breaker, &breaker_section::failure_threshold>,
             0.01, 1, "fraction of failed calls that opens the breaker of a stage"),
      number("breaker.slow_threshold", slot_of<&o::breaker, &breaker_section::slow_threshold>, 0.01,
             1, "fraction of slow calls that opens it"),
      time("breaker.slow_call", slot_of<&o::breaker, &breaker_section::slow_call>, ms, hour,
           "a call that takes longer, and 8 times its predicted cost, is slow"),
      number("breaker.silent_calls", slot_of<&o::breaker, &breaker_section::silent_calls>, 0, 1000,
             "unanswered calls in a row, to a stage silent for slow_call, that open it; 0: no "
             "such rule"),
      number("breaker.calls", slot_of<&o::breaker, &breaker_section::calls>, 1, 1000,
             "number of latest calls that are evaluated"),
      number("breaker.minimum_calls", slot_of<&o::breaker, &breaker_section::minimum_calls>, 1,
             1000, "calls that are necessary before the fractions are evaluated"),
      time("breaker.open_time", slot_of<&o::breaker, &breaker_section::open_time>, ms, hour,
           "how long an open breaker rejects all calls before it permits trial calls"),
      number("breaker.probes", slot_of<&o::breaker, &breaker_section::probes>, 1, 100,
             "number of trial calls; their outcomes decide whether the breaker closes"),
      flag("breaker.adaptive", slot_of<&o::breaker, &breaker_section::adaptive>,
           "whether thresholds follow past calls: their mean plus three standard deviations"),

      number("bulkhead.concurrent", slot_of<&o::bulkhead, &bulkhead_section::concurrent>, 1,
             100'000, "jobs of one stage that a coordinator may have running"),
      number("bulkhead.waiting", slot_of<&o::bulkhead, &bulkhead_section::waiting>, 0, 100'000,
             "jobs of one stage that may wait to be run; beyond that, the stage is skipped"),

      number("retry.share", slot_of<&o::retry, &retry_section::share>, 0, 1,
             "additional attempts, as a fraction of the first attempts of the last 10 s"),
      number("retry.hedge_share", slot_of<&o::retry, &retry_section::hedge_share>, 0, 1,
             "the same for second attempts at slow jobs, within retry.share; 0: none"),
      number("retry.reserve", slot_of<&o::retry, &retry_section::reserve>, 0, 100,
             "additional attempts in 10 s that are always allowed"),
      time("retry.pause", slot_of<&o::retry, &retry_section::pause>, 0, 10 * second,
           "longest random pause before a job that killed its worker is retried; doubles each "
           "time"),
      time("retry.longest_pause", slot_of<&o::retry, &retry_section::longest_pause>, 0, 60 * second,
           "upper limit of this pause"),

      number("compute.workers_per_stage", slot_of<&o::compute, &compute_section::workers_per_stage>,
             1, 64,
             "workers of each stage with a thread of their own, for jobs above "
             "compute.pool_cost"),
      time("compute.pool_cost", slot_of<&o::compute, &compute_section::pool_cost>, 0, second,
           "jobs with a lower predicted cost run on the actor pool"),
      number("compute.waiting_limit", slot_of<&o::compute, &compute_section::waiting_limit>, 1,
             1'000'000, "jobs that may wait in each router"),
      number("compute.kills_limit", slot_of<&o::compute, &compute_section::kills_limit>, 1, 100,
             "a job that has killed this many workers is poisoned and not tried again"),
      time("compute.quarantine_time", slot_of<&o::compute, &compute_section::quarantine_time>, 0,
           24 * hour,
           "how long content that was poisoned twice is rejected at once; 0s: not at all"),
      text("compute.priority", slot_of<&o::compute, &compute_section::priority>,
           "how the operating system schedules workers with a thread of their own",
           {"normal", "nice", "idle"}),

      number("supervision.max_restarts",
             slot_of<&o::supervision, &supervision_section::max_restarts>, 0, 1'000'000,
             "restarts within supervision.period; with one more, the supervisor gives up"),
      time("supervision.period", slot_of<&o::supervision, &supervision_section::period>, ms,
           24 * hour, "period in which restarts are counted"),
      number("supervision.root_max_restarts",
             slot_of<&o::supervision, &supervision_section::root_max_restarts>, 0, 1'000'000,
             "the same limit for the root supervisor"),
      time("supervision.backoff_base", slot_of<&o::supervision, &supervision_section::backoff_base>,
           0, hour,
           "pause before the second restart in a row, doubled each time; 0s: restart at once"),
      time("supervision.backoff_max", slot_of<&o::supervision, &supervision_section::backoff_max>,
           0, hour, "longest pause before a restart"),
      time("supervision.shutdown_time",
           slot_of<&o::supervision, &supervision_section::shutdown_time>, ms, hour,
           "time for each actor to end; after that it is killed"),

      flag("cache.enabled", slot_of<&o::cache, &cache_section::enabled>,
           "whether answers are stored and returned again for equal requests"),
      number("cache.shards", slot_of<&o::cache, &cache_section::shards>, 1, 256,
             "actors that share the cache; one per thread of the actor pool is enough"),
      size("cache.bytes", slot_of<&o::cache, &cache_section::bytes>, 0, 1024 * gib,
           "memory for stored answers, over all shards"),
      size("cache.near_bytes", slot_of<&o::cache, &cache_section::near_bytes>, 0, 1024 * gib,
           "memory of the process cache, and again of the coordinator router's cache; 0B: none"),
      time("cache.time_to_live", slot_of<&o::cache, &cache_section::time_to_live>, ms, 24 * hour,
           "how long an answer is fresh"),
      number("cache.jitter", slot_of<&o::cache, &cache_section::jitter>, 0, 0.9,
             "largest random fraction by which the time to live is longer or shorter"),
      time("cache.stale_while_revalidate",
           slot_of<&o::cache, &cache_section::stale_while_revalidate>, 0, 24 * hour,
           "how long after that an answer is still returned, while it is recomputed"),
      time("cache.stale_if_error", slot_of<&o::cache, &cache_section::stale_if_error>, 0, 24 * hour,
           "how long after its time to live an answer is kept for requests that get no other"),
      time("cache.negative_time", slot_of<&o::cache, &cache_section::negative_time>, 0, hour,
           "how long an error that is a property of the input is returned again"),
      time("cache.late_time", slot_of<&o::cache, &cache_section::late_time>, 0, 60 * second,
           "time to complete a partial result for the cache, in the background; 0s: off"),
      text("cache.tier", slot_of<&o::cache, &cache_section::tier>,
           "where answers are stored: in memory, in Redis (memory is the fallback), or in both",
           {"memory", "redis", "hybrid"}),
      text("cache.redis_address", slot_of<&o::cache, &cache_section::redis_address>,
           "host of Redis; the connection is not encrypted"),
      number("cache.redis_port", slot_of<&o::cache, &cache_section::redis_port>, 1, 65535,
             "port of Redis"),
      text("cache.redis_password_file", slot_of<&o::cache, &cache_section::redis_password_file>,
           "file with the password for Redis; empty: none is sent"),
      time("cache.redis_timeout", slot_of<&o::cache, &cache_section::redis_timeout>, ms,
           10 * second, "timeout of each call to Redis; after that, memory is used alone"),
      number("cache.redis_pipeline", slot_of<&o::cache, &cache_section::redis_pipeline>, 1, 100'000,
             "calls to Redis that may be without a reply; further calls are not made"),
      text("cache.warm_from", slot_of<&o::cache, &cache_section::warm_from>,
           "file, or http://address:port of a running node, with answers to start with"),
      text("cache.warm_token_file", slot_of<&o::cache, &cache_section::warm_token_file>,
           "file with the bearer token of that node; empty: none is sent"),
      time("cache.warm_time", slot_of<&o::cache, &cache_section::warm_time>, ms, 60 * second,
           "how long loading these answers may delay the readiness of the node"),
      text("cache.save_to", slot_of<&o::cache, &cache_section::save_to>,
           "file to which the answers are written when the node stops; empty: none"),

      number("sla.objective", slot_of<&o::sla, &sla_section::objective>, 0, 1,
             "fraction of requests that must be answered in time"),
      time("sla.window", slot_of<&o::sla, &sla_section::window>, second, 24 * hour,
           "period over which this fraction is measured"),

      size("ingest.group_budget_bytes", slot_of<&o::ingest, &ingest_section::group_budget_bytes>,
           64 * kib, 4 * gib - 1,
           "bytes kept of each traffic group; the rest is sampled and "
           "counted"),
      number("ingest.group_budget_messages",
             slot_of<&o::ingest, &ingest_section::group_budget_messages>, 16, 100'000'000,
             "messages kept of each traffic group; the rest is sampled and counted"),
      size("ingest.stream_budget_bytes", slot_of<&o::ingest, &ingest_section::stream_budget_bytes>,
           4 * kib, gib, "out-of-order bytes that are held for each TCP stream"),
      size("ingest.message_limit_bytes", slot_of<&o::ingest, &ingest_section::message_limit_bytes>,
           64, gib, "maximum size of a message; longer ones are truncated and counted"),

      text("models.classifier", slot_of<&o::models, &models_section::classifier>,
           "model file of the classifier; a relative path starts at models/ beside default.yaml"),
      text("models.names", slot_of<&o::models, &models_section::names>,
           "file of own protocol names, from `troupe train classifier --add`; empty means none"),
      text("models.grammar", slot_of<&o::models, &models_section::grammar>,
           "model file with the weights for field boundaries; a node does not start without it"),

      flag("chaos.allowed", slot_of<&o::chaos, &chaos_section::allowed>,
           "whether `troupe-chaos run --node` may pause this node and load it; not for production"),
      text("chaos.key_file", slot_of<&o::chaos, &chaos_section::key_file>,
           "file with the key that troupe-chaos must send"),
  };
  std::ranges::move(cluster_keys(), std::back_inserter(keys));
  return keys;
}

/// Edit distance in which swapping two neighbours is one edit (optimal string alignment). The cost
/// is the product of the lengths; `did_you_mean` only passes short words.
std::size_t edit_distance(std::string_view a, std::string_view b) {
  std::array<std::vector<std::size_t>, 3> rows;
  for (auto& row : rows) row.assign(b.size() + 1, 0);
  for (std::size_t j = 0; j <= b.size(); ++j) rows[0][j] = j;
  for (std::size_t i = 1; i <= a.size(); ++i) {
    auto& row = rows[i % 3];
    const auto& above = rows[(i + 2) % 3];
    row[0] = i;
    for (std::size_t j = 1; j <= b.size(); ++j) {
      row[j] = std::min({above[j] + 1, row[j - 1] + 1, above[j - 1] + (a[i - 1] != b[j - 1])});
      const bool swapped = i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1];
      if (swapped) row[j] = std::min(row[j], rows[(i + 1) % 3][j - 2] + 1);
    }
  }
  return rows[a.size() % 3][b.size()];
}

}  // namespace

std::string_view config_key::section() const noexcept { return name.substr(0, name.find('.')); }

std::string_view config_key::member() const noexcept { return name.substr(name.find('.') + 1); }

std::span<const config_key> config_keys() {
  static const std::vector<config_key> keys = make_keys();
  return keys;
}

const config_key* find_key(std::string_view name) {
  const auto keys = config_keys();
  const auto found = std::ranges::find(keys, name, &config_key::name);
  return found == keys.end() ? nullptr : &*found;
}

std::optional<std::string> did_you_mean(std::string_view word,
                                        std::span<const std::string_view> known) {
  constexpr std::size_t max_length = 64;
  if (word.size() > max_length) return std::nullopt;
  std::size_t best = std::max<std::size_t>(2, word.size() / 4) + 1;
  std::optional<std::string> nearest;
  for (const auto candidate : known) {
    const auto edits = edit_distance(word, candidate);
    if (edits < best && edits < candidate.size()) {
      best = edits;
      nearest = std::string(candidate);
    }
  }
  return nearest;
}

}  // namespace troupe
