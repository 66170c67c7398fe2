#pragma once

#include <troupe/service.hpp>
#include <troupe/spare_memory.hpp>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <variant>

#include "actors/cluster/calls/open_call.hpp"
#include "runtime/cluster/calls/number_window.hpp"
#include "runtime/cluster/calls/send_link.hpp"

namespace troupe::cluster {

/// Keeps the messages of this node to each receiver in their order, also over retries and moves, and bounds its sends.
///
/// It lists the open sends to each receiver. The first of them are under way in the stream of one link, or else as one group that
/// the cluster's actor delivers. That gets the sends which no stream takes, and those which a receiver has returned.
///
/// A call that goes through the actor has a *mark* in that list. The call waits for the sends before its mark, and those behind
/// wait until the actor has begun it. While the mark exists after that, later messages go through the actor too.
///
/// Thread-safe. It has a mutex because senders cannot wait for a message. That is taken before the one of a link.
class send_order : public std::enable_shared_from_this<send_order> {
 public:
  /// From this many on, the sender of `send_when_ready` waits, so that calls need not wait long behind them.
  static constexpr std::size_t enough_sends = 256;
  /// What one receiver may have under way in a stream. The last send may pass the second.
  static constexpr std::size_t credit_sends = max_batch_sends;
  static constexpr std::size_t credit_bytes = 1U << 20U;
  /// The sends of a stream count as lost if its receiver reports nothing for so long.
  static constexpr duration max_silence = streamed_send_time + batch_reply_time;

  enum class mark_kind : std::uint8_t {
    lasting,
    brief,  // It ends when the actor begins its call.
    begun   // The actor has done so.
  };
  /// The number of a call that may go on, for `outgoing_calls::resume`, or a request for `outgoing_sends::start`.
  using work = std::variant<std::uint64_t, call_request>;
  struct unsettled_stream {
    std::uint64_t read_outcomes = 0;
    time_point begun;
  };

  explicit send_order(std::size_t max_bytes) : max_bytes_(max_bytes) {}

  [[nodiscard]] static std::uint64_t receiver_hash(std::string_view service, std::string_view key);

  /// After a success, the node counts the failure of the send. The error is `overloaded`, or `unavailable` without an actor.
  [[nodiscard]] error add(std::shared_ptr<const send_kind> kind, const std::string& key,
                          queued_send&& send, detail::send_mode mode);
  /// For `call_request::order_mark`.
  [[nodiscard]] std::shared_ptr<void> add_mark(std::string_view service, std::string_view key,
                                               std::string_view member, mark_kind kind);
  /// Whether the receiver has a send or a mark.
  [[nodiscard]] bool has_any(std::string_view service, std::string_view key) const {
    return receiver_count_ > 0 && has_receiver(receiver_hash(service, key));
  }
  /// Without those of `add_group`.
  [[nodiscard]] std::size_t sends() const noexcept { return sends_; }
  [[nodiscard]] bool has_entries() const noexcept { return entries_ > 0; }

  /// Parts the sends so far from later ones. Returns the number of the next round, or 0 if no send is open.
  [[nodiscard]] std::uint64_t end_round() const;
  /// Whether a send to this receiver from before that round is still open.
  [[nodiscard]] bool has_sends_before(std::uint64_t round, std::uint64_t hash) const;

  /// Returns false if the message breaks the protocol. All sends of the stream are lost then.
  [[nodiscard]] bool receive(std::uint64_t stream_id, const wire::SendOutcomes& outcomes);

  // The rest is for the cluster's actor.
  void attach(std::shared_ptr<sending_node> node);
  void set_routes(std::shared_ptr<const send_routes> routes);
  /// The actor has ended, and with it all sends.
  void detach();

  /// For a request with sends that the actor has made itself.
  void add_group(call_request&& request);
  /// Precedes `outgoing_calls::start`. It sets `after_send` if the call must wait.
  void place(call_request& request, bool may_wait);
  /// Beyond `max_groups` under way, it gives only groups for which a call waits, since their handlers may wait for that, and
  /// those of services that have few, since the others may wait for a service that is full.
  [[nodiscard]] std::optional<work> take_work(std::size_t max_groups);
  void tick(time_point now);

  /// Its link was closed.
  void close_stream(std::uint64_t stream_id);
  /// `nullopt` unless it has open sends.
  [[nodiscard]] std::optional<unsettled_stream> find_unsettled(std::uint64_t stream_id) const;
  /// These two are for a stream that is closed.
  void settle(std::uint64_t stream_id, const wire::StreamReport& report);
  void give_up(std::uint64_t stream_id, const error& reason, bool has_lost_process);

 private:
  template <class T>
  using list = std::list<T, detail::spare_allocator<T>>;
  template <class T>
  using table = std::unordered_map<std::uint64_t, T, std::hash<std::uint64_t>, std::equal_to<>,
                                   detail::spare_allocator<std::pair<const std::uint64_t, T>>>;
  struct queue;
  struct receiver;
  struct stream;
  struct service_groups;
  class mark;
  class group;
  /// Holds the lock, and afterwards does what must not happen under it.
  class step;

  struct entry {
    queue* owner = nullptr;
    std::uint64_t serial = 0;
    std::shared_ptr<const send_kind> kind = {};
    std::string key = {};
    queued_send send = {};
    std::size_t bytes = 0;
    std::uint64_t number = 0;  // in the stream of its queue; 0 unless it is under way there
    bool repeats_if_lost = false;
    std::unique_ptr<call_request> own_group = {};  // in place of a kind
  };
  using position = list<entry>::iterator;
  /// A mark whose call has not begun.
  struct barrier {
    std::uint64_t serial = 0;
    mark* owner = nullptr;
    bool holds_call = false;
  };
  /// The sends to an entity, a service, or a service on one member. Each send to a balanced service has its own.
  struct queue {
    receiver* owner = nullptr;
    list<queue>::iterator self = {};
    std::string member = {};
    bool is_ordered = true;

    list<entry> sends = {};
    position next = sends.end();  // The first that is not under way in the stream.
    list<barrier> barriers = {};
    std::size_t held_calls = 0;

    stream* way = nullptr;
    std::size_t streamed = 0;
    std::size_t streamed_bytes = 0;
    bool rewinds = false;      // Some have left the stream without an end, so `next` is invalid.
    bool needs_actor = false;  // for its next group
    service_groups* at_actor = nullptr;

    list<queue*>* listed_in = nullptr;
    list<queue*>::iterator place = {};
  };
  struct receiver {
    std::uint64_t hash = 0;
    list<queue> queues = {};  // the ordered ones first
    std::size_t sends = 0;
    std::size_t bytes = 0;
    std::size_t marks = 0;  // that are no barriers
  };
  struct service_groups {
    list<queue*> ready = {};  // They have a group for the actor, and hold no call.
    std::size_t under_way = 0;
  };
  struct stream {
    stream_name name;
    std::shared_ptr<send_link> way;  // null once it is closed
    time_point begun;
    std::uint64_t last_number = 0;
    std::uint64_t read_outcomes = 0;
    number_window<position> open = {};
    duration silence{0};
    bool is_broken = false;  // by a false confirmation
  };

  [[nodiscard]] bool has_receiver(std::uint64_t hash) const;

  // These need the lock.
  [[nodiscard]] receiver& receiver_for(std::uint64_t hash);
  [[nodiscard]] bool has_room(const receiver& target, detail::send_mode mode) const;
  [[nodiscard]] static queue* find_queue(receiver& target, std::string_view member);
  [[nodiscard]] static queue& add_queue(receiver& target, std::string_view member, bool is_ordered);
  [[nodiscard]] queue& queue_for(receiver& target, const wire::Call& call, const std::string& key);
  entry& append(queue& own);
  void set_barrier(mark& added, queue& own);
  /// These two must be followed by `advance`.
  static void lift_barrier(mark& lifted);
  void end(position ended, const error& problem, step& current);
  void end_mark(mark& ended);
  void end_group(queue& own);

  /// Lets the queue do what it can now. It may be gone afterwards.
  void advance(queue& own, step& current);
  /// Returns whether the next sends are for the actor.
  [[nodiscard]] bool fill_stream(queue& own, step& current);
  /// Null if no stream takes that send.
  [[nodiscard]] const send_routes::stream_route* route_of_next(const queue& own) const;
  void add_to_stream(queue& own, const send_routes::stream_route& route, step& current);
  [[nodiscard]] static barrier* due_barrier(queue& own);
  [[nodiscard]] service_groups& service_of(const entry& first);
  [[nodiscard]] queue* next_for_actor(std::size_t max_groups);
  void list_for_actor(queue& own, list<queue*>* target, step& current);
  void forget_if_idle(receiver& target);
  [[nodiscard]] call_request take_group(queue& own);

  [[nodiscard]] bool apply(stream& way, const wire::SendOutcomes& outcomes, step& current);
  void end_streamed(stream& way, std::uint64_t number, const error& problem, step& current);
  /// The send waits again.
  void take_back(stream& way, std::uint64_t number, bool needs_actor, step& current);
  void break_stream(stream& way, step& current);
  static void leave_stream(entry& left);
  void lose_all(stream& way, const error& reason, bool has_lost_process, step& current);

  const std::size_t max_bytes_;
  std::atomic<std::size_t> receiver_count_ = 0;
  std::atomic<std::size_t> entries_ = 0;
  std::atomic<std::size_t> sends_ = 0;
  std::atomic<bool> has_work_ = false;

  mutable std::mutex lock_;
  std::shared_ptr<sending_node> node_;
  std::shared_ptr<const send_routes> routes_;
  table<receiver> receivers_;
  std::size_t bytes_ = 0;
  std::uint64_t last_serial_ = 0;
  std::map<std::uint64_t, stream> streams_;
  std::size_t broken_streams_ = 0;
  time_point last_tick_;
  list<queue*> awaited_;  // They have work for the actor, and hold calls.
  std::map<std::string, service_groups> services_;
  std::size_t listed_ = 0;  // in all these lists
  std::size_t groups_ = 0;
  bool has_woken_ = false;
};

}  // namespace troupe::cluster
