#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "runtime/service/calls/draining_client.hpp"
#include "runtime/service/supervised_group.hpp"

// A real program runs its `main` again after a crash. A test adds its services once and keeps their
// handles, so these classes stand for the objects of whichever start of a node is the latest.

namespace troupe::chaos {

class lasting_host final : public detail::service_host, public detail::draining_client {
 public:
  lasting_host(std::uint32_t node, caf::actor_system& system) : node_(node), system_(system) {}

  [[nodiscard]] std::uint32_t node() const noexcept { return node_; }

  [[nodiscard]] const detail::tree_parts& parts() const override { return current->parts(); }
  [[nodiscard]] caf::actor_system& system() const override { return system_; }
  [[nodiscard]] result<node_lifecycle::permit> enter() const override {
    if (!exists) return not_running();
    return current->enter();
  }
  [[nodiscard]] time_point now() const override { return current->now(); }
  void simulate_cost(duration cost) override { current->simulate_cost(cost); }
  void assign_ids(request_id& id, trace_id& trace) override { current->assign_ids(id, trace); }
  [[nodiscard]] error check_blocking() const override { return current->check_blocking(); }
  [[nodiscard]] time_point prepare_wait(const std::function<bool()>& is_done,
                                        time_point until) override {
    return std::shared_ptr(current)->prepare_wait(is_done, until);  // a start may replace it
  }

  [[nodiscard]] std::shared_ptr<detail::open_request_count> awaited_calls() const override {
    return open_requests;
  }

  [[nodiscard]] static error not_running() {
    return {errc::unavailable, "the node is not running"};
  }

  std::shared_ptr<detail::service_host> current;              // null before the first start
  std::shared_ptr<detail::open_request_count> open_requests;  // of that start
  bool exists = false;                                        // the node of `current` has not ended
  bool is_complete = false;                                   // it has all members of the program

 private:
  const std::uint32_t node_;
  caf::actor_system& system_;
};

class lasting_client final : public detail::standalone_client {
 public:
  /// Returns the client of the latest start. It is called only while the node exists.
  using finder = std::function<std::shared_ptr<detail::service_client>()>;

  /// The node must exist.
  lasting_client(const std::shared_ptr<lasting_host>& host, finder find);
  /// The client of one key of `all`. The node may be down.
  lasting_client(const lasting_client& all, std::string key, finder find);

  [[nodiscard]] std::uint32_t node() const noexcept { return host_->node(); }

  void count_rejection() override;
  [[nodiscard]] error invalidate(const detail::any_value& request) override;
  [[nodiscard]] error post(detail::any_value&& message, const detail::shared_attributes& attributes,
                           detail::send_mode mode) override;
  /// Only a node that runs can name a new key.
  [[nodiscard]] std::shared_ptr<service_client> client_of_key(
      std::optional<std::string>&& key) const override;
  [[nodiscard]] std::string_view key_name() const override { return key_; }
  [[nodiscard]] error watch_key(const std::shared_ptr<service_client>& watcher,
                                const detail::any_value& notice) override;
  void unwatch_key(const std::shared_ptr<service_client>& watcher) override {
    if (host_->exists) find_()->unwatch_key(watcher);
  }
  [[nodiscard]] std::shared_ptr<service_client> current() const override {
    return host_->exists ? find_() : nullptr;
  }
  [[nodiscard]] std::shared_ptr<detail::entity_cell> key_in_memory() override;
  /// The actor ends with the start of the node that has it.
  [[nodiscard]] std::shared_ptr<service_client> spawn(detail::spawn_order& order) override;
  [[nodiscard]] detail::service_address address() const override {
    return {service_, host_->current.get()};
  }

 private:
  [[nodiscard]] error try_send(detail::outgoing_request& request,
                               std::move_only_function<void(detail::any_result)>& done) override;

  const std::shared_ptr<lasting_host> host_;
  const finder find_;
  const std::string key_;
  const std::string service_;
};

/// Passes each change on to the group of the latest start, and remembers how to repeat it.
class lasting_group final : public detail::supervised_group {
 public:
  explicit lasting_group(const std::shared_ptr<lasting_host>& host)
      : supervised_group({}, {}, {.host = host}), host_(host) {}

  /// Adds all members to the group of a new start, in their first order. Throws if one does not start.
  void repeat_in(std::shared_ptr<supervised_group> target);

  std::shared_ptr<detail::service_client> add_service(
      detail::service_definition definition) override;
  void every(duration period, const std::string& name, std::function<void()> task,
             const task_options& options) override;
  std::shared_ptr<supervised_group> add_group(const std::string& name,
                                              const group_options& options) override;
  void add_actor(supervision::supervised_child child,
                 const std::shared_ptr<detail::actor_slot>& slot) override;
  void remove(const std::string& name) override;
  void add_version(detail::service_definition definition) override;
  void remove_version(const std::string& name, const std::string& version) override;

 private:
  using addition = std::function<void(supervised_group&)>;

  void add(const std::string& name, addition added);
  [[nodiscard]] std::shared_ptr<supervised_group> running() const;

  const std::shared_ptr<lasting_host> host_;
  std::shared_ptr<supervised_group> current_;
  std::vector<std::pair<std::string, addition>> additions_;  // with the names of their members
};

}  // namespace troupe::chaos
