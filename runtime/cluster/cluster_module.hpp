#pragma once

#include <troupe/cluster.hpp>

#include "runtime/cluster/cluster_hub.hpp"
#include "runtime/cluster/entities/key_inspection.hpp"
#include "runtime/node/node_context.hpp"
#include "runtime/shared/loaded_contents.hpp"

namespace troupe::cluster {

class listening_socket;
class store_monitor;

/// Makes a node a member of a cluster. Its actors are the group "services/cluster".
/// In a node that is `alone` it starts nothing, and only reports that.
class cluster_module final : public node_module,
                             public cluster_handle,
                             public detail::content_publisher,
                             public detail::background_worker {
 public:
  /// Binds the port and reads the certificate. Throws std::runtime_error if that fails.
  explicit cluster_module(const module_context& node);
  ~cluster_module() override;
  cluster_module(const cluster_module&) = delete;
  cluster_module& operator=(const cluster_module&) = delete;

  /// The outermost group. Throws std::logic_error before `add_services`.
  [[nodiscard]] group& services() const;
  [[nodiscard]] bool is_enabled() const noexcept { return is_enabled_; }
  [[nodiscard]] const std::shared_ptr<cluster_hub>& hub() const noexcept { return hub_; }

  /// Keeps the client behind `this_actor` in the workers of a service. The hub cannot, because the client keeps the hub.
  void keep_own_client(const std::string& name,
                       const std::shared_ptr<detail::service_client>& client) {
    own_clients_.update([&](auto& all) {
      std::erase_if(all, [wanted = hub_->desired()](const auto& named) {
        return wanted->find(named.first) == nullptr;
      });
      all[name] = client;
    });
  }

  [[nodiscard]] detail::content_watcher publisher_for(const std::string& service) const override;

  void add_services(group& root) override;
  [[nodiscard]] std::vector<http_route> routes() override;
  void reload(const options&) override;
  [[nodiscard]] error check_readiness() const override;
  [[nodiscard]] std::vector<component_health> health_report() const override;
  [[nodiscard]] std::uint64_t open_requests() const override { return hub_->open_calls()->value(); }
  void prepare_stop(time_point until) override;
  void close(time_point until) override;
  void release() override { hub_->set_actor(nullptr); }
  [[nodiscard]] result<detail::background_work> inspect_work() const override {
    return is_enabled_ ? inspect_keys(*hub_) : detail::background_work{};
  }

 private:
  const detail::tree_parts& parts_;
  const bool is_enabled_;
  std::unique_ptr<group> services_;
  bool has_started_ = false;
  std::shared_ptr<listening_socket> socket_;
  const std::shared_ptr<cluster_hub> hub_;
  std::shared_ptr<store_monitor> monitor_;  // null unless it is enabled
  published<std::map<std::string, std::shared_ptr<detail::service_client>>> own_clients_;
};

}  // namespace troupe::cluster
