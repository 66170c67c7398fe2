#include "runtime/node/node_http.hpp"

#include <troupe/support/text.hpp>

#include <random>
#include <stdexcept>
#include <utility>

#include "runtime/http/access_policy.hpp"
#include "runtime/http/http_rules.hpp"

namespace troupe::detail {
namespace {

template <class T>
T value_or_throw(result<T> outcome) {
  if (!outcome) throw std::runtime_error(outcome.error().text);
  return *std::move(outcome);
}

}  // namespace

node_http::node_http(telemetry::metrics& metrics, logger log,
                     const std::optional<simulated_process>& simulated)
    : log_(std::move(log)),
      metrics_(metrics),
      ids_(simulated ? simulated->boot : std::random_device{}()),
      start_server_(simulated ? simulated->start_server : http::http_server::start) {}

void node_http::add(http_route route, bool is_built_in) {
  if (const auto problem = routes_.add(route, is_built_in))
    throw std::invalid_argument(problem.text);
  metrics_.define(route);
}

result<http::server_config> node_http::load(const http_section& settings) const {
  const auto& file = settings.token_file;
  if (!file.empty() && (!server_ || file == config_.settings.token_file)) {
    const auto is_new = http::create_token_file(file);
    if (!is_new) return is_new.error();
    if (*is_new) log_.info("token_created", {{"file", file}});
  }
  return http::load_server_config(settings);
}

void node_http::start(const http_section& settings, std::shared_ptr<tracer> traces,
                      std::uint32_t scheduler_threads) {
  config_ = value_or_throw(load(settings));
  config_.settings.event_loops = http::event_loop_count(settings, scheduler_threads);
  server_ = value_or_throw(start_server_(
      config_, {.routes = routes_,
                .metrics = metrics_,
                .log = log_,
                .assign_ids = [this](request_id& id, trace_id& trace) { ids_.assign(id, trace); },
                .traces = std::move(traces)}));
  log_.info("http_listening",
            {{"address", http::format_address(settings.address, server_->port())},
             {"tls", config_.tls ? "yes" : "no"},
             {"token_file", settings.token_file},
             {"max_connections", std::to_string(config_.settings.max_connections)},
             {"max_requests", std::to_string(config_.settings.max_requests)}});
  if (!config_.tls && !http::is_loopback_host(settings.address)) {
    log_.warn("http_unencrypted", {{"advice",
                                    "set http.certificate_file and http.key_file, or "
                                    "tokens and captures cross the network readably"}});
  }
}

void node_http::configure(http::server_config config, std::vector<std::string>& changed) {
  if (config.tokens != config_.tokens) {
    changed.push_back(concat({"tokens: ", std::to_string(config.tokens.size()), " now valid"}));
  }
  if (config.tls && config.certificate_hash != config_.certificate_hash) {
    changed.emplace_back("certificate: renewed");
  }
  config_ = std::move(config);
  server_->configure(config_);
}

}  // namespace troupe::detail
