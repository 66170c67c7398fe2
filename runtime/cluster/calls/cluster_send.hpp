#pragma once

#include "runtime/cluster/cluster_hub.hpp"

namespace troupe::cluster {

struct send_address {
  /// A complete call of a send, but for its key, its payload and its ids. Its `remaining_ns` is the time of that send.
  std::shared_ptr<const wire::Call> common;
  const std::string& key;
  const detail::service_codecs& codecs;
};

/// Thread-safe until it is closed. It has a lock because senders cannot wait for a message.
class open_send_group final : public send_group,
                              public std::enable_shared_from_this<open_send_group> {
 public:
  open_send_group(std::shared_ptr<const cluster_hub> hub, send_address&& address,
                  std::uint64_t receiver, const detail::outgoing_request& request,
                  queued_send&& first);

  /// Takes the send if it returns true.
  [[nodiscard]] bool try_add(const send_address& address, const detail::outgoing_request& request,
                             queued_send& send);
  [[nodiscard]] send_queue& close() override;
  void end(std::size_t count, const error& problem) override;
  /// For the end of its request. Sends are left only if the cluster's actor has ended. The attributes may hold what forwards
  /// a cancellation, so they do not end on the thread of the links.
  void finish(const error& problem);
  /// By which the cluster's actor gets it.
  [[nodiscard]] recycled<call_request> as_request();

  [[nodiscard]] const std::shared_ptr<const wire::Call>& common() const noexcept { return common_; }
  [[nodiscard]] const std::string& key() const noexcept { return key_; }
  /// See `open_messages::receiver_hash`.
  [[nodiscard]] std::uint64_t receiver() const noexcept { return receiver_; }

 private:
  const std::shared_ptr<const cluster_hub> hub_;
  const std::shared_ptr<const wire::Call> common_;
  const std::string key_;
  const std::pair<const std::type_info*, const std::type_info*> types_;
  const std::uint64_t receiver_;
  const time_point first_deadline_;
  detail::spin_lock lock_;
  detail::shared_attributes attributes_;
  send_queue sends_;
  bool is_closed_ = false;
};

/// Gives a send to the cluster, and counts its failure from then on.
[[nodiscard]] error start_send(const std::shared_ptr<const cluster_hub>& hub,
                               send_address&& address, std::string payload,
                               const detail::outgoing_request& request, detail::send_mode mode);

}  // namespace troupe::cluster
