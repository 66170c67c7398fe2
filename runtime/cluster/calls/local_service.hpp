#pragma once

#include <troupe/cluster.hpp>

#include <atomic>
#include <limits>

#include "actors/cluster/calls/replies.hpp"
#include "actors/cluster/entities/key_limits.hpp"
#include "actors/cluster/membership/service_directory.hpp"
#include "runtime/cluster/calls/failure_streak.hpp"
#include "runtime/cluster/calls/known_messages.hpp"
#include "runtime/cluster/calls/ordered_jobs.hpp"
#include "runtime/cluster/entities/lease_slot.hpp"
#include "runtime/service/calls/service_client.hpp"

namespace troupe::detail {
class local_keys;
}  // namespace troupe::detail

namespace troupe::cluster {

class clustered_keys;
struct local_service;

/// How a stateless service of this node fares beside those of the other members.
struct service_standing {
  failure_streak failures;
  std::atomic<bool> has_relief = false;  // Another member takes calls, and does not fail.
  // See `is_overruled`. The first holds for any loaded version, and the second for one that takes calls.
  std::atomic<bool> has_overruled_version = false;
  std::atomic<bool> answers_overruled = false;

  /// `version` is the one that the call names, or empty.
  [[nodiscard]] bool may_be_overruled(const std::string& version) const {
    return has_overruled_version && (!version.empty() || answers_overruled);
  }
};

/// Adds the outcome of one call on this node to the standing of its service.
class watched_outcome {
 public:
  watched_outcome(const local_service& service, const detail::outgoing_request& request);

  void record(const detail::any_result& response) const;
  /// Whether another member should get the call after this error.
  [[nodiscard]] bool goes_elsewhere(const error& problem) const;

 private:
  std::shared_ptr<service_standing> standing_;  // null if the call says nothing about the node
  std::shared_ptr<const detail::service_client> clock_;
  bool is_repeated_ = false;
};

/// A service of this node, as the cluster knows it.
struct local_service {
  static constexpr double never_spills = std::numeric_limits<double>::infinity();

  // It has no signature if its types are not serializable, and is not offered then.
  wire::Offer offer;
  detail::service_codecs codecs = {};
  std::shared_ptr<detail::routed_service_client> client = {};  // null for a periodic task
  std::uint64_t concurrency =
      0;  // requests that it handles at the same time with its first workers
  std::shared_ptr<detail::dispatcher> calls = {};  // null for a `bare_worker`
  // See `local_services::set_spill_threshold`. It is null if calls leave only beyond the concurrency.
  std::shared_ptr<std::atomic<double>> spill_threshold = {};
  key_limits limits = {};
  std::shared_ptr<detail::local_keys> all_keys = {};     // of a keyed service
  std::shared_ptr<clustered_keys> keys_in_cluster = {};  // likewise
  std::shared_ptr<detail::local_keys> keys =
      {};  // the same unless they are stored: anybody may reach these
  std::shared_ptr<lease_slot> lease = {};            // of a singleton
  std::shared_ptr<detail::local_keys> spawned = {};  // the actors of `add_spawned`
  // Messages from other nodes pass it on their way into a mailbox.
  std::shared_ptr<ordered_jobs> arrivals = std::make_shared<ordered_jobs>();
  std::shared_ptr<service_standing> standing = std::make_shared<service_standing>();
  std::shared_ptr<const known_messages> messages_of_members = {};  // once it is offered

  /// `reply_to_unreadable` takes its error.
  [[nodiscard]] detail::any_result decode_request(std::string_view bytes) const {
    return messages_of_members->decode_request(offer.service(), codecs.request, bytes);
  }
  /// Whether a link can bring it this call without the cluster's actor.
  [[nodiscard]] bool takes_from_link(const wire::Call& call) const {
    return offer.signature() == call.signature() &&
           (offer.kind() == wire::Offer::STATELESS || can_be_watched(offer)) &&
           (!call.to_spawned() || offer.kind() == wire::Offer::SPAWNED);
  }
  /// Null unless the service has mailboxes on this node.
  [[nodiscard]] const std::shared_ptr<detail::local_keys>& actors() const noexcept {
    return keys ? keys : spawned;
  }
  /// See `failure_streak`.
  [[nodiscard]] bool is_resting() const {
    return standing->failures.is_failing() && standing->failures.is_resting(client->now());
  }
  /// A service without a cache has nothing to do.
  [[nodiscard]] error empty_cache() const;
  void set_spill_threshold(double calls_per_worker) const;

  /// For a service without keys. Decodes the request, sends it to a worker, and encodes the response. `done` is called on any thread.
  void execute(wire::Call&& call, time_point deadline, call_control control,
               local_services::callback done) const;
  /// Makes or destroys the worker of a singleton.
  void set_lease(std::uint64_t fencing, time_point valid_until) const;
};

/// Those of a call that has arrived; null if they are the defaults.
[[nodiscard]] detail::shared_attributes attributes_of(const wire::Call& call,
                                                      const std::stop_token& cancel);

/// Return the error of a conversion that the program has written, instead of its exception.
[[nodiscard]] result<std::string> encode(const detail::codec& type, const detail::any_value& value);
[[nodiscard]] result<std::string> encode(const detail::codec& type, const void* value);
/// For the payload of a recycled frame, which has its memory already.
[[nodiscard]] error append_encoded(const detail::codec& type, const void* value,
                                   std::string& bytes);
[[nodiscard]] detail::any_result decode(const detail::codec& type, std::string_view bytes);

/// The supervised worker behind a singleton. It has the program's worker while the node has the lease.
[[nodiscard]] std::unique_ptr<detail::any_worker> make_singleton_runner(
    detail::singleton_factory make, std::shared_ptr<lease_slot> slot);

}  // namespace troupe::cluster
