#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "chaos/engine/base/temporary_folder.hpp"
#include "chaos/engine/simulator/simulated_node.hpp"
#include "chaos/kit/cluster_surroundings.hpp"
#include "chaos/kit/lasting_group.hpp"

namespace troupe::chaos {

/// A simulated node with the modules of a program. After them, each start adds the services, tasks
/// and actors that the program has added so far.
class program_node final : public simulated_node {
 public:
  program_node(std::uint32_t number, const simulated_environment& environment, options settings,
               std::vector<module_definition> modules, const std::string& name,
               cluster_surroundings& surroundings,
               std::function<void(detail::tracer&)> prepare_tracer, duration clock_lead);

  [[nodiscard]] group& services() noexcept { return services_; }
  [[nodiscard]] const std::shared_ptr<lasting_host>& host() const noexcept { return host_; }
  /// Those of the latest start, which may have ended. Throws std::runtime_error if there are none.
  [[nodiscard]] const detail::module_list& modules() const;
  /// For the thread of the node. See `simulation::reload`.
  [[nodiscard]] result<reload_report> reload(options wanted);
  /// Like `observations::warnings`, of all starts.
  [[nodiscard]] const std::map<std::string, double>& all_warnings() const { return all_warnings_; }

  /// Repeats the order each second until all breakers of services have confirmed it.
  bool order_breakers(breaker_order order) override;

  std::function<void(log_level, std::string_view event, std::span<const log_field>)> copy_log;

 private:
  [[nodiscard]] std::unique_ptr<detail::node_core> make_core(detail::tree_hooks hooks) override;
  void on_started() override;
  void on_ended(std::unique_ptr<detail::node_core> ended) override;
  void on_log_line(log_level level, std::string_view event,
                   std::span<const log_field> fields) override;
  [[nodiscard]] options confined(options wanted) const;

  const std::vector<module_definition> modules_;
  const std::function<void(detail::tracer&)> prepare_tracer_;
  std::optional<temporary_folder> folder_;  // for the store; only modules can have one
  detail::simulated_services surroundings_;
  std::string store_file_;
  std::map<std::string, double> all_warnings_;
  std::uint64_t breaker_orders_ = 0;
  const std::shared_ptr<lasting_host> host_;
  const std::shared_ptr<lasting_group> members_;
  group services_;
  // Actors that a stop has left behind still count in these.
  std::vector<std::shared_ptr<const telemetry::metrics>> ended_metrics_;
  std::unique_ptr<detail::node_core> ended_core_;  // until the next start
};

}  // namespace troupe::chaos
