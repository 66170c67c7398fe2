#pragma once

#include <troupe/cluster_view.hpp>

#include "runtime/bridge/publication.hpp"
#include "runtime/service/own_service.hpp"

namespace troupe::bridge {

/// The CAF handles of the actors of a node: one for each, which ends with it. Only `handle_of` and `set_services` are
/// thread-safe; the rest belongs to the I/O thread.
class handle_table : public std::enable_shared_from_this<handle_table> {
 public:
  static constexpr std::size_t max_handles = 1'000'000;

  handle_table(std::shared_ptr<basp_system> basp, inbox& waiting, duration deadline)
      : basp_(std::move(basp)), inbox_(waiting), deadline_(deadline) {}

  /// `node` is that in the `service_address` of its own services.
  void set_services(std::shared_ptr<const detail::service_names> names, const void* node);
  /// Throws like `caf_node::handle_of`. Returns null after `close`.
  [[nodiscard]] caf::strong_actor_ptr handle_of(detail::caf_target target);

  /// Ends the handles of the services that were removed here. Those of a cluster wait until no member has the service.
  void end_removed(const std::function<std::optional<cluster_view>()>& read_view);
  void close();

 private:
  struct service_key {
    std::shared_ptr<const detail::own_service>
        local;  // for one of this node, which a later one does not replace
    std::string name;
    const void* node = nullptr;

    friend auto operator<=>(const service_key&, const service_key&) = default;
  };
  struct handle_key {
    std::string key;
    std::string member;
    const void* client = nullptr;  // The clients of one key are many objects, so they have none.
    const void* attributes = nullptr;
    const detail::caf_receiver* types = nullptr;
    bool takes_key = false;

    friend auto operator<=>(const handle_key&, const handle_key&) = default;
  };
  using handles = std::map<handle_key, std::shared_ptr<publication>>;
  struct service_handles {
    std::shared_ptr<const detail::own_service> local;  // null until this node has the service
    handles all;
  };
  class end_watcher;

  void end(const service_key& service, const handle_key& handle, const caf::error& reason);
  void end(std::shared_ptr<publication> ended, caf::error reason);

  const std::shared_ptr<basp_system> basp_;
  inbox& inbox_;
  const duration deadline_;
  std::mutex lock_;  // Handlers ask for handles, and cannot wait for the I/O thread.
  std::shared_ptr<const detail::service_names> names_;
  const void* node_ = nullptr;
  std::map<service_key, service_handles> services_;
  std::size_t size_ = 0;
  bool is_closed_ = false;
  std::vector<std::shared_ptr<publication>> ending_;  // They have open requests.
};

}  // namespace troupe::bridge
