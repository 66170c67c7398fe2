#include "runtime/node/node_telemetry.hpp"

#include <stdexcept>
#include <utility>
#include <variant>

#include "runtime/telemetry/log_metrics.hpp"
#include "runtime/telemetry/recent_warnings.hpp"

namespace troupe::detail {

namespace {

telemetry::log_service open_log(log_section settings) {
  if (settings.sink) settings.level = "off";  // nothing is written to the file then
  auto opened = telemetry::log_service::open(settings);
  if (!opened) throw std::runtime_error(opened.error().text);
  return *std::move(opened);
}

// The same seed must give the same responses.
std::chrono::system_clock::time_point time_of_warning(bool is_simulated) {
  return is_simulated ? std::chrono::system_clock::time_point() : std::chrono::system_clock::now();
}

}  // namespace

node_telemetry::node_telemetry(const log_section& settings, bool is_simulated)
    : log_service(is_simulated && settings.sink ? std::nullopt : std::optional(open_log(settings))),
      warnings(std::make_shared<telemetry::recent_warnings>(
          settings.sink ? logger(settings.sink) : log_service.value().log(),
          std::bind_front(time_of_warning, is_simulated))),
      log(warnings),
      metrics(std::make_shared<telemetry::metrics>()),
      own_metrics(metrics->registry()) {
  if (is_simulated) return;
  telemetry::define_process_metrics(*metrics, TROUPE_VERSION);
  telemetry::define_log_metrics(*metrics, *log_service);
}

}  // namespace troupe::detail
