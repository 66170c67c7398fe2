#pragma once

#include <troupe/breaker_state.hpp>
#include <troupe/error.hpp>
#include <troupe/group.hpp>
#include <troupe/http.hpp>
#include <troupe/module_definition.hpp>
#include <troupe/objective_status.hpp>
#include <troupe/options.hpp>
#include <troupe/tree_snapshot.hpp>

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

namespace troupe {

class node;
class job_task;
struct job_options;

namespace detail {  // only for this project: the types behind the classes below
class node_core;
[[nodiscard]] node_core& core_of(node& running);

using module_list = std::vector<std::unique_ptr<node_module>>;

template <class Module, class Modules>
[[nodiscard]] Module* find_module_if_present(const Modules& modules) {
  for (const auto& module : modules) {
    if (auto* found = dynamic_cast<Module*>(module.get())) return found;
  }
  return nullptr;
}

template <class Module, class Modules>
[[nodiscard]] Module& find_module(const Modules& modules) {
  if (auto* found = find_module_if_present<Module>(modules)) return *found;
  throw std::logic_error(
      "this node has no module of that type: pass it to the constructor, and name it in `needs` "
      "of a module that uses it");
}
}  // namespace detail

enum class health : std::uint8_t { healthy, degraded, unhealthy };

[[nodiscard]] std::string_view to_string(health state) noexcept;

struct component_health {
  std::string name;
  health state = health::healthy;
  std::string reason;  // empty when healthy
};

/// The circuit breaker in front of one dependency.
struct breaker_report {
  std::string dependency;
  breaker_status status;
};

/// Runs the services, tasks and actors of a program in one supervised tree, with metrics, health,
/// objectives and an HTTP interface for operators.
///
///   struct pricing {  // a worker; created anew after a crash
///     double operator()(const order& request) { return 2.5 * request.count; }
///   };
///
///   troupe::node node(troupe::load_options("shop.yaml"));
///   auto prices = node.add<pricing>("pricing", {.workers = 3});
///   troupe::result<double> price = prices.call({"tea", 2}, 50ms);
///
/// Thread-safe. The constructor starts the tree and throws std::runtime_error if that fails, for
/// example because of invalid options or a port in use. The destructor stops the tree like `stop`.
///
/// `snapshot`, `health_report`, `breakers`, `order_breaker` and `metrics_text` ask the tree and
/// wait for its answers. They block for a second or two if an actor does not respond.
class node : public group {
 public:
  explicit node(options settings = options(), const std::vector<module_definition>& modules = {});
  ~node();
  node(const node&) = delete;
  node& operator=(const node&) = delete;

  /// Empty while the node starts or stops, or if the tree does not respond.
  [[nodiscard]] tree_snapshot snapshot() const;
  [[nodiscard]] std::vector<component_health> health_report() const;
  /// Empty while the node starts or stops, and without breakers.
  [[nodiscard]] std::vector<breaker_report> breakers() const;
  /// Forces a breaker open or closed, or resets it. Returns `bad_input` if there is no breaker for
  /// this dependency, and `unavailable` if it does not respond.
  error order_breaker(std::string_view dependency, breaker_order order);
  /// Whether the node accepts requests: its tree has started and is not stopping.
  [[nodiscard]] bool ready() const noexcept;
  /// False once the tree has given up, and while more than 32 threads of workers hang.
  /// Only a new node, or a restart of the process, helps then.
  [[nodiscard]] bool live() const noexcept;

  /// Metrics of the embedding program. They appear in `metrics_text` and can be used in objectives.
  /// Call the returned function to update the metric; it is thread-safe and must not be called
  /// after the node is destroyed. The same name and labels return the same metric again.
  ///
  /// Throws std::invalid_argument if the name begins with "troupe_" or "process_", is invalid in
  /// Prometheus or belongs to a metric of another type, and if there are already 256 metrics.
  using labels = std::map<std::string, std::string>;
  [[nodiscard]] std::function<void(double add)> counter(const std::string& name,
                                                        const std::string& help,
                                                        const labels& metric_labels = {});
  [[nodiscard]] std::function<void(double set)> gauge(const std::string& name,
                                                      const std::string& help,
                                                      const labels& metric_labels = {});
  [[nodiscard]] std::function<void(double observe)> histogram(const std::string& name,
                                                              const std::string& help,
                                                              const std::vector<double>& bounds,
                                                              const labels& metric_labels = {});
  /// Estimates quantiles (0 < q < 1) over the last minute. Their ranks are accurate to 0.01.
  [[nodiscard]] std::function<void(double observe)> summary(const std::string& name,
                                                            const std::string& help,
                                                            const std::vector<double>& quantiles,
                                                            const labels& metric_labels = {});

  /// Looks for anomalies in each series of this metric, see docs/guides/anomalies.md. Throws std::logic_error
  /// if the node has no `anomalies_module`.
  void watch(const std::string& metric);
  /// Runs `task` at the times of a calendar such as "0 0 * * 1", once in a cluster. Needs <troupe/jobs.hpp>,
  /// see docs/guides/jobs.md. Throws std::invalid_argument for an invalid calendar, name or option, and
  /// std::logic_error if the node has no `jobs_module`.
  void schedule(const std::string& calendar, const std::string& name, const job_task& task);
  void schedule(const std::string& calendar, const std::string& name, const job_task& task,
                const job_options& settings);
  /// Counts a request that code outside of services has answered, for metrics, objectives and the
  /// search for anomalies. `path` should be that of the route, without ids in it.
  void record_request(std::string_view method, std::string_view path, int status, duration elapsed);

  /// The latest status of each objective. It is updated every 10 s, every 30 s while its metric
  /// is missing, and within a second of a bad event if the objective counts events.
  [[nodiscard]] std::vector<objective_status_ptr> objectives() const;

  /// All metrics in the Prometheus text format 0.0.4.
  [[nodiscard]] std::string metrics_text() const;

  /// The port of the HTTP server, or 0 if it is disabled.
  [[nodiscard]] std::uint16_t http_port() const noexcept;

  /// Adds a path to the HTTP server, see <troupe/http.hpp>. Its handler may be called until `stop` has
  /// returned. Throws std::invalid_argument if the route is invalid or exists already. It replaces a built-in
  /// route that is newer than release 0.3.0.
  void add_route(http_route route);

  /// Adds a component to `health_report` and `/health`. `check` returns no error if it is healthy; if
  /// it returns one or throws, the component is unhealthy. It must be thread-safe and fast.
  void add_health_check(std::string name, std::move_only_function<error()> check);

  /// Returns the module of this type. Throws std::logic_error if the node has none.
  template <class Module>
  [[nodiscard]] Module& find_module() const {
    return detail::find_module<Module>(modules());
  }

  /// Takes over the settings that may change while a node runs (docs/reference/configuration.md marks them), reads
  /// tokens and the certificate again, and reopens the log. After `bad_config`, nothing has changed.
  [[nodiscard]] result<reload_report> reload(options settings);

  /// Rejects new requests, waits for open ones for `node.drain_time`, answers the rest with
  /// `stopping`, and stops the tree. It always returns: actors that have not ended after
  /// `node.stop_time` are logged and keep running on their threads. Further calls do nothing.
  /// On a thread that the actors of this node share, it only begins the stop, and the destructor waits for that.
  void stop();

 protected:
  node(std::unique_ptr<detail::node_core> core, const std::vector<module_definition>& modules);

 private:
  friend detail::node_core& detail::core_of(node& running);

  [[nodiscard]] const detail::module_list& modules() const noexcept;

  std::unique_ptr<detail::node_core> core_;
  bool serves_built_in_objectives_ = false;
};

}  // namespace troupe
