#pragma once

#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "chaos/discovery/drills/http_requests.hpp"
#include "chaos/discovery/simulator/simulated_discovery.hpp"

namespace troupe::chaos {

using namespace std::chrono_literals;

/// A request for discovery, and its answer once that is there.
struct sent_request {
  time_point sent;
  time_point answered = {};
  std::optional<discovery_outcome> outcome = {};
  int answers = 0;

  /// "whole", "partial", "cached", the name of the error code, or "open".
  [[nodiscard]] std::string kind() const;
  /// Throws if there is an error or no answer.
  [[nodiscard]] const discovery_result& result() const;
};
using sent_request_ptr = std::shared_ptr<const sent_request>;

/// The page /metrics at one moment.
class metrics_page {
 public:
  explicit metrics_page(std::string_view text);

  /// Adds up the series of this name whose labels contain `labels`, such as `router="grammar"`.
  [[nodiscard]] double sum(const std::string& name, std::string_view labels = {}) const;

 private:
  std::map<std::string, std::vector<std::pair<std::string, double>>>
      series_;  // by name, with their labels
};

/// What an operator and a program do with one node. Its functions let virtual time pass until they have
/// their result. While it exists, each stage of the node takes `stage_cost`.
class node_session {
 public:
  static constexpr duration stage_cost = 1ms;

  node_session(simulated_discovery& world, std::uint32_t number, seeded_rng& rng,
               std::string invariant);
  ~node_session();
  node_session(const node_session&) = delete;
  node_session& operator=(const node_session&) = delete;

  [[nodiscard]] simulated_discovery& world() const noexcept { return world_; }
  [[nodiscard]] simulated_discovery_node& node() const { return world_.node(number_); }
  [[nodiscard]] std::uint32_t number() const noexcept { return number_; }
  [[nodiscard]] const std::string& invariant() const noexcept { return invariant_; }
  [[nodiscard]] simulated_stages::stage_record& stage(stage_id id) const {
    return world_.stages().record_of(number_, id);
  }
  [[nodiscard]] time_point now() const { return world_.clock().now(); }

  /// These throw std::runtime_error with the rule that is broken.
  static void expect(bool holds, std::string_view rule);
  static void expect_equal(std::string_view actual, std::string_view expected,
                           std::string_view subject);
  static void expect_equal(double actual, double expected, std::string_view subject);

  void wait(duration time) const { world_.clock().run_until(now() + time); }
  /// Throws if the condition does not hold within `max_time`.
  void wait_until(const std::function<bool()>& condition, duration max_time,
                  std::string_view rule) const;

  /// A request about an input that no node has seen, with a second of time.
  [[nodiscard]] discovery_request new_request();
  /// The same for the first stage alone, without cache and fallbacks.
  [[nodiscard]] discovery_request new_strict_request();
  /// Does not wait. `to` is another node, if it is not 0.
  sent_request_ptr send(discovery_request request, std::uint32_t to = 0);
  sent_request ask(discovery_request request, std::uint32_t to = 0);
  /// Waits for the answers, and counts them by their kind.
  std::map<std::string, double> count_answers(const std::vector<sent_request_ptr>& requests,
                                              duration max_time = 2s) const;

  /// Connects and sends these bytes, and does not wait.
  socket_ptr open(std::string_view bytes, const std::string& address = "10.0.0.1") const;
  /// Waits for the response with this index.
  http_reply reply_on(const socket_ptr& socket, std::size_t index = 0) const;
  /// One request with the token of an admin, such as `call("GET /health")`.
  http_reply call(const std::string& line) const;
  /// Throws unless the status is 200.
  nlohmann::json page(const std::string& line) const;
  [[nodiscard]] metrics_page metrics() const { return metrics_page(call("GET /metrics").body); }
  /// The status of each component of /health, by name.
  [[nodiscard]] std::map<std::string, std::string> health() const;
  void order_breaker(std::string_view dependency, std::string_view order) const;
  /// They hang until `end_hangs` of the world's actors.
  void hang_workers() const;
  result<reload_report> reload(const options& wanted) const;

  const options settings;
  seeded_rng& rng;

 private:
  simulated_discovery& world_;
  const std::uint32_t number_;
  const std::string invariant_;
};

}  // namespace troupe::chaos
