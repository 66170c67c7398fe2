#pragma once

#include "runtime/cluster/cluster_hub.hpp"
#include "runtime/service/calls/draining_client.hpp"

namespace troupe::cluster {

/// The client behind a `cluster_service`. A call that a free worker of this node can take is neither
/// encoded nor seen by the cluster's actor.
class cluster_client final : public detail::standalone_client, public detail::draining_client {
 public:
  /// What the sends without attributes have in common. A copy makes its own, since its target differs.
  struct plain_send_call {
    plain_send_call() = default;
    plain_send_call(const plain_send_call& /*other*/) noexcept {}
    plain_send_call& operator=(const plain_send_call&) = delete;
    ~plain_send_call() = default;

    std::once_flag is_made;
    std::shared_ptr<const send_kind> kind;
    std::atomic<bool> has_kind = false;
  };

  struct target {
    std::shared_ptr<const cluster_hub> hub;
    std::string service;
    detail::service_codecs codecs;
    call_options calls;
    bool uses_routing_key = false;  // see `by_routing_key`
    bool is_spawned = false;        // Its keys are actors that stay on `calls.member`.
    std::string signature = codecs.signature();
    mutable plain_send_call plain_sends = {};
  };

  explicit cluster_client(std::shared_ptr<const target> called, std::string key = {})
      : standalone_client(called->hub->host(), called->calls.deadline, called->hub->log()),
        target_(std::move(called)),
        key_(std::move(key)) {}

  [[nodiscard]] std::shared_ptr<cluster_client> for_key(std::string key) const {
    return std::make_shared<cluster_client>(target_, std::move(key));
  }
  [[nodiscard]] std::shared_ptr<detail::open_request_count> awaited_calls() const override {
    return target_->hub->open_calls();
  }
  [[nodiscard]] std::shared_ptr<detail::service_client> by_routing_key() const override;
  void count_rejection() override;
  [[nodiscard]] error invalidate(const detail::any_value& request) override;
  [[nodiscard]] error post(detail::any_value&& message, const detail::shared_attributes& attributes,
                           detail::send_mode mode) override;
  [[nodiscard]] error post_moved(void* message, const detail::value_operations& operations,
                                 const detail::shared_attributes& attributes) override;
  [[nodiscard]] bool try_post(void* sent, const detail::value_operations& operations, bool sender_waits) override;
  [[nodiscard]] std::shared_ptr<detail::lost_messages> losses() const override {
    return target_->hub->losses_of(target_->service);
  }
  [[nodiscard]] std::shared_ptr<detail::service_client> client_of_key(
      std::optional<std::string>&& key) const override;
  [[nodiscard]] std::string_view key_name() const override { return key_; }
  [[nodiscard]] error watch_key(const std::shared_ptr<detail::service_client>& watcher,
                                const detail::any_value& notice) override;
  void unwatch_key(const std::shared_ptr<detail::service_client>& watcher) override;
  [[nodiscard]] std::shared_ptr<detail::entity_cell> key_in_memory() override;
  [[nodiscard]] detail::service_address address() const override {
    return {target_->service, nullptr,
            target_->is_spawned ? std::string_view(target_->calls.member) : std::string_view()};
  }
  [[nodiscard]] const target& called() const noexcept { return *target_; }

 private:
  [[nodiscard]] wire::Watch watch_record() const;
  void find_life(wire::Life& watched) const;
  void note_local_send();
  /// Whether a send without attributes will surely leave this node.
  [[nodiscard]] bool is_remote() const;
  [[nodiscard]] error post_remote(const void* message, detail::send_mode mode);
  [[nodiscard]] error count_lost(error problem, detail::send_mode mode) const;
  /// Null unless it has kept the cell of its entity, and no earlier message is on its way through the cluster.
  [[nodiscard]] detail::entity_cell* reached_cell() const;
  /// Checks a call or a send, and completes its ids and attributes.
  [[nodiscard]] error prepare(detail::outgoing_request& request);
  [[nodiscard]] error try_send(detail::outgoing_request& request,
                               std::move_only_function<void(detail::any_result)>& done) override;

  const std::shared_ptr<const target> target_;
  const std::string key_;
  std::atomic<bool> is_unused_ = false;  // It stems from `new_key`, and has had no message.
  // A handle that reaches an entity of this node more than once keeps its cell. The gate of that cell notices a move.
  std::atomic<std::uint8_t> local_sends_ = 0;
  std::atomic<detail::entity_cell*> cell_ = nullptr;
  std::shared_ptr<detail::entity_cell> kept_cell_;  // is written once, before `cell_`
};

/// Sends an invalidation to the other members that offer the service, without waiting for them.
[[nodiscard]] error invalidate_elsewhere(const cluster_hub& hub, const std::string& service,
                                         const detail::service_codecs& codecs,
                                         const detail::any_value& request);

[[nodiscard]] bool have_same_types(const detail::service_codecs& a,
                                   const detail::service_codecs& b);

}  // namespace troupe::cluster
