#include "runtime/telemetry/recorded_requests.hpp"

#include <algorithm>
#include <chrono>

namespace troupe::telemetry {

namespace {

constexpr std::string_view other_label = "other";
constexpr std::array<std::string_view, 9> known_methods{
    "GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS", "CONNECT", "TRACE"};
constexpr std::array<const char*, 6> status_classes{"other", "1xx", "2xx", "3xx", "4xx", "5xx"};

std::string_view path_label(std::string_view path) {
  path = path.substr(0, path.find_first_of("?#"));
  const bool is_printable = std::ranges::all_of(path, [](char c) { return c >= ' ' && c <= '~'; });
  const bool fits = !path.empty() && path.size() <= recorded_requests::max_path_bytes;
  return is_printable && fits ? path : other_label;
}

}  // namespace

recorded_requests::route& recorded_requests::route_of(std::string_view method,
                                                      std::string_view path) {
  std::pair<std::string, std::string> key(method, path);
  if (routes_.size() >= max_routes && !routes_.contains(key)) key.first = key.second = other_label;
  route& found = routes_[key];
  if (found.seconds != nullptr) return found;
  found.labels = {{"method", key.first}, {"path", key.second}};
  found.seconds =
      &registry_.latency("troupe_recorded_request_seconds",
                         "Times of the requests that the program has recorded", found.labels);
  // All exist at once: an objective on errors must not miss its metric while there are none.
  for (std::size_t index = 0; index < status_classes.size(); ++index) {
    prometheus::Labels labels = found.labels;
    labels["status"] = status_classes[index];
    found.by_status[index] = &registry_.counter("troupe_recorded_requests_total",
                                                "Requests that the program has recorded", labels);
  }
  return found;
}

void recorded_requests::record(std::string_view method, std::string_view path, int status,
                               duration elapsed) {
  if (std::ranges::find(known_methods, method) == known_methods.end()) method = other_label;
  path = path_label(path);
  std::unique_lock hold(lock_);
  const route& found = route_of(method, path);
  hold.unlock();
  const int status_class = status >= 100 && status <= 599 ? status / 100 : 0;
  found.by_status[static_cast<std::size_t>(status_class)]->Increment();
  found.seconds->Observe(std::max(0.0, std::chrono::duration<double>(elapsed).count()));
}

}  // namespace troupe::telemetry
