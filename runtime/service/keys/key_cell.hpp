#pragma once

#include <list>
#include <map>
#include <stop_token>
#include <vector>

#include "runtime/service/keys/key_crowd.hpp"
#include "runtime/service/keys/key_setup.hpp"

// The records of the keys in memory. The lock of their `local_keys` guards them, unless a comment says otherwise.

namespace troupe::detail {

class local_keys;
struct key_cell;
struct key_turn;

/// A key while the cluster has borrowed it.
struct key_contents {
  key_state state = {};
  std::uint64_t version = 0;  // counts the changes of the state
  duration busy_time{0};
  duration turn_time{0};
};
using key_borrower = std::function<void(key_contents)>;

enum class message_kind : std::uint8_t {
  send,
  notice,  // a send that begins no key
  timer,   // It gets its content when its turn begins.
  outside_call,
  nested_call,
  admitted_call,  // A request of the same service waits for it.
  loan            // Its content is a `key_borrower`.
};

struct key_message {
  using cancellation = std::stop_callback<std::function<void()>>;

  key_message(outgoing_request&& sent, message_kind its_kind) noexcept
      : request(std::move(sent)), kind(its_kind) {}

  outgoing_request request;
  message_kind kind;
  // The rest is for calls.
  bool is_awaited = false;  // by `awaiting`
  std::uint64_t serial = 0;
  key_callback done = {};
  std::weak_ptr<const keyed_request> awaiting = {};
  std::unique_ptr<cancellation> on_cancel = {};

  [[nodiscard]] bool is_send() const noexcept { return kind <= message_kind::timer; }
  [[nodiscard]] bool is_call() const noexcept { return !is_send() && kind != message_kind::loan; }
};

/// Messages move between lists, so that none is made or destroyed under the lock.
using key_mailbox = std::list<key_message>;

struct key_watch {
  std::shared_ptr<service_client> watcher;
  any_value notice;
};

/// What most keys without `save` never need.
struct key_extras {
  std::optional<std::string> bytes;
  std::uint64_t version = 0;
  key_timers timers;
  std::vector<key_watch> watches;
};

using key_schedule = std::multimap<time_point, key_cell*>;

/// One key. It exists while it has a state, a message or a watch.
struct key_cell {
  const std::string* name = nullptr;
  std::shared_ptr<void> worker;
  key_mailbox mailbox;
  key_turn* turn = nullptr;  // that has the key
  std::unique_ptr<key_extras> extras;
  std::unique_ptr<key_crowd> crowd;  // while calls wait
  key_schedule::iterator alarm;      // if it `has_alarm`
  time_point used;
  duration busy_time{0};
  usual_turn_time turn_time;
  std::uint8_t ready_in = 0;  // a bit for each `turn_window` that lists it
  bool is_lent = false;
  bool is_alive = false;  // It counts for `max_keys`.
  bool has_alarm = false;
  bool awaits_timer = false;  // Its mailbox has the message for one.

  [[nodiscard]] bool is_held() const noexcept { return turn != nullptr || is_lent; }
  [[nodiscard]] bool is_busy() const noexcept { return is_held() || !mailbox.empty(); }
  [[nodiscard]] bool has_bytes() const noexcept { return extras && extras->bytes; }
  [[nodiscard]] bool has_timers() const noexcept { return extras && !extras->timers.empty(); }
  key_extras& more() { return *(extras ? extras : extras = std::make_unique<key_extras>()); }
};

struct turn_window;

/// A message that has its key, as a call to the runners of the service.
///
/// Without `save` there is only one worker, so the key is free when both its handler and that call have ended.
/// Whichever ends last frees it:
///
///   sent -> running -> handled -> responded       or       sent -> running -> responded -> handled
///   sent -> responded: the handler never begins
struct key_turn : keyed_request {
  enum class phase : std::uint8_t { sent, running, handled, responded };

  key_turn() noexcept { is_turn = true; }
  [[nodiscard]] key_message& message() noexcept { return taken.front(); }

  key_mailbox taken;  // its one message
  std::shared_ptr<local_keys> keys;
  std::shared_ptr<key_turn> self;  // until the response
  key_turn* next = nullptr;        // in `key_steps`
  key_cell* cell = nullptr;        // null once it has lost or freed the key
  turn_window* window = nullptr;   // in which it counts until the response
  time_point start;
  std::uint32_t rejections = 0;
  bool is_active = true;  // see `turn_window`
  // These two need no lock.
  std::atomic<phase> reached = phase::sent;
  std::atomic<bool> has_awaited_key = false;
};

/// Null for a request that the cluster has made.
[[nodiscard]] inline key_turn* turn_of(const keyed_request& request) noexcept {
  // NOLINTNEXTLINE(cppcoreguidelines-pro-type-const-cast,cppcoreguidelines-pro-type-static-cast-downcast): only its envelope is constant
  return request.is_turn ? const_cast<key_turn*>(static_cast<const key_turn*>(&request)) : nullptr;
}

}  // namespace troupe::detail
