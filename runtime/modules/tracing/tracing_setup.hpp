#pragma once

#include <troupe/http.hpp>
#include <troupe/tracing_grpc.hpp>

#include <functional>
#include <string>
#include <vector>

#include "actors/modules/tracing/export_queue.hpp"
#include "messages/span.hpp"

namespace troupe::tracing {

struct exporter_setup {
  std::string url = {};  // empty: nothing is exported
  bool is_json = false;
  detail::grpc_connector connect_by_grpc = nullptr;  // null: by HTTP
  bool is_gzip = false;
  http_fields headers = {};                     // They are secrets.
  duration timeout = std::chrono::seconds(10);  // 0: none
  std::string certificate_file = {};            // of the authorities that it trusts
  std::string client_certificate_file = {};
  std::string client_key_file = {};
  export_queue::rules batches = {};
};

struct tracing_setup {
  sampling_rules sampling;
  resource process;  // Its members are empty unless they were set.
  exporter_setup exporter;
  // Variables that were not understood, without their values. Their defaults hold, or nothing is exported.
  std::vector<std::string> problems;
  std::vector<std::string> notes;  // Variables that are ignored, while traces arrive all the same.
};

/// Returns an empty text for a variable that is not set.
using environment_reader = std::function<std::string(const std::string& name)>;

/// Joins the keys `tracing.*` and the variables `OTEL_*`. The keys win. Without `connect`, the protocol `grpc` is a problem.
[[nodiscard]] tracing_setup make_setup(const tracing_settings& settings,
                                       const environment_reader& variable,
                                       detail::grpc_connector connect = nullptr);

}  // namespace troupe::tracing
