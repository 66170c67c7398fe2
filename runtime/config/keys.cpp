#include "runtime/config/keys.hpp"

#include <algorithm>
#include <array>

namespace troupe {
namespace {

std::vector<config_key> make_keys() {
  using namespace keys;
  using o = options;
  std::vector<config_key> all{
      text("node.name", slot_of<&o::node, &node_section::name>,
           "name in logs and in a cluster, where the default stands for its host and cluster port"),
      number("node.scheduler_threads", slot_of<&o::node, &node_section::scheduler_threads>, 0, 256,
             "threads of the actor pool; 0: one for each core, as `troupe node` has by default"),
      number("node.max_throughput", slot_of<&o::node, &node_section::max_throughput>, 1, 1000,
             "messages that an actor may handle before it yields its thread"),
      time("node.drain_time", slot_of<&o::node, &node_section::drain_time>, 0 * ms, hour,
           "how long a stop waits for all kinds of accepted work"),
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
           "time to receive a request or 4 KiB more of its body, and again to send the response"),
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
             "successful requests that are logged per second; errors and commands always are"),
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
      flag("http.writes_need_operator", slot_of<&o::http, &http_section::writes_need_operator>,
           "whether only operators and admins may store findings and the like"),
      text("http.ofrep_origins", slot_of<&o::http, &http_section::ofrep_origins>,
           "web sites whose pages may use /ofrep, with commas: https://shop.example.org"),
      number("http.event_loops", slot_of<&o::http, &http_section::event_loops>, 0, 64,
             "threads for connections; 0: one for every four node.scheduler_threads, from 1 to 16"),
      flag("http.prefer_http2", slot_of<&o::http, &http_section::prefer_http2>,
           "whether a TLS client that offers both protocols gets HTTP/2"),
      time("http.max_connection_age", slot_of<&o::http, &http_section::max_connection_age>, 0 * ms,
           24 * hour, "after this time a client is asked to connect anew; 0: never"),
      time("http.handover_time", slot_of<&o::http, &http_section::handover_time>, 0 * ms, hour,
           "how long a busy node that stops still serves its connections, with its port closed"),
      text("http.allowed_origins", slot_of<&o::http, &http_section::allowed_origins>,
           "web sites whose pages may call services, with commas: https://shop.example.org"),

      number("retry.share", slot_of<&o::retry, &retry_section::share>, 0, 1,
             "additional attempts, as a fraction of the first attempts of the last 10 s"),
      number("retry.hedge_share", slot_of<&o::retry, &retry_section::hedge_share>, 0, 1,
             "the same for second attempts at slow jobs, within retry.share; 0: none"),
      number("retry.reserve", slot_of<&o::retry, &retry_section::reserve>, 0, 100,
             "additional attempts in 10 s that are always allowed"),
      time("retry.pause", slot_of<&o::retry, &retry_section::pause>, 0 * ms, 10 * second,
           "longest random pause before a job that killed its worker is retried; doubles each "
           "time"),
      time("retry.longest_pause", slot_of<&o::retry, &retry_section::longest_pause>, 0 * ms,
           60 * second, "upper limit of this pause"),

      number("compute.workers_per_stage", slot_of<&o::compute, &compute_section::workers_per_stage>,
             1, 64,
             "workers of each stage with a thread of their own, for jobs above "
             "compute.pool_cost"),
      time("compute.pool_cost", slot_of<&o::compute, &compute_section::pool_cost>, 0 * ms, second,
           "jobs with a lower predicted cost run on the actor pool"),
      number("compute.waiting_limit", slot_of<&o::compute, &compute_section::waiting_limit>, 1,
             1'000'000, "jobs that may wait in each router"),
      number("compute.kills_limit", slot_of<&o::compute, &compute_section::kills_limit>, 1, 100,
             "a job that has killed this many workers is poisoned and not tried again"),
      time("compute.quarantine_time", slot_of<&o::compute, &compute_section::quarantine_time>,
           0 * ms, 24 * hour,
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
           0 * ms, hour,
           "pause before the second restart in a row, doubled each time; 0s: restart at once"),
      time("supervision.backoff_max", slot_of<&o::supervision, &supervision_section::backoff_max>,
           0 * ms, hour, "longest pause before a restart"),
      time("supervision.shutdown_time",
           slot_of<&o::supervision, &supervision_section::shutdown_time>, ms, hour,
           "time for each actor to end; after that it is killed"),

      flag("chaos.allowed", slot_of<&o::chaos, &chaos_section::allowed>,
           "whether `troupe-chaos run --node` may pause this node and load it; not for production"),
      text("chaos.key_file", slot_of<&o::chaos, &chaos_section::key_file>,
           "file with the key that troupe-chaos must send"),
  };
  // These decide how threads, sockets and queues are made.
  constexpr std::array fixed{"log.format", "log.waiting_lines", "http.enabled",    "http.address",
                             "http.port",  "http.threads",      "http.event_loops"};
  for (auto& key : all) {
    key.is_reloadable = (key.section() == "log" || key.section() == "http") &&
                        std::ranges::find(fixed, key.name) == fixed.end();
  }
  for (const auto keys_of : {detail::discovery_keys, detail::models_keys, detail::rollouts_keys,
                             detail::cluster_keys, detail::store_keys})
    std::ranges::move(keys_of(), std::back_inserter(all));
  return all;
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
