#pragma once

#include <troupe/handler.hpp>

#include <atomic>
#include <memory>
#include <string>

#include "messages/failure_rules.hpp"
#include "runtime/service/calls/turn_output.hpp"

// What services know of keys, so that the trouble of one key stays with it.

namespace troupe::detail {

/// Interceptors see the program's own request and response. What a key adds to them travels in
/// the deleter of their pointer.
template <class Envelope>
struct envelope_holder {
  std::shared_ptr<const Envelope> envelope;
  void operator()(const void* /*content*/) const noexcept {}
};

template <class Envelope>
any_value enclose(const any_value& content, std::shared_ptr<const Envelope> envelope) {
  return {content.get(), envelope_holder<Envelope>{std::move(envelope)},
          spare_allocator<std::byte>()};
}

/// Returns null for a value that an interceptor has made.
template <class Envelope>
const Envelope* envelope_of(const any_value& content) {
  const auto* holder = std::get_deleter<envelope_holder<Envelope>>(content);
  return holder == nullptr ? nullptr : holder->envelope.get();
}

struct key_envelope {
  [[nodiscard]] const std::string& key() const noexcept { return *name; }

  const std::string* name = nullptr;  // that of its cell, which the request keeps alive
  bool is_timer = false;
  bool is_start = false;  // Its content is an `actor_start`, and no request of the service.
  mutable std::atomic<bool> has_waited = false;  // see `turn_output::release_for_wait`
  // While a call to another key is open, or after one has failed, a failure counts for that key only.
  mutable std::atomic<bool> depends_on_key = false;
  mutable std::atomic<bool> is_deferred = false;  // Its key keeps the reply, and has gone on.
  bool is_answer = false;  // It is admitted only because its key keeps replies.
  bool has_state = false;  // The key has not begun with this request.
  mutable std::atomic<int> open_key_calls = 0;  // `when_all` makes several.

  void end_key_call(const error& problem) const {
    // It may expire with its call, before it can pass on an error that excuses both.
    if (problem.code == errc::deadline_exceeded || evidence_in(problem) == call_outcome::failed)
      depends_on_key = true;
    --open_key_calls;
  }
};

/// A worker in which each request has an object of its own, so that an exception ends only that.
class isolating_worker : public any_worker {
 public:
  virtual void discard(std::uint64_t open_request_key) = 0;
  /// What holds the effects of this open request, or null.
  [[nodiscard]] virtual std::shared_ptr<turn_output> output_of(
      std::uint64_t open_request_key) const = 0;
};

/// The client of the key that handles this request, or null.
[[nodiscard]] std::shared_ptr<service_client> client_of_own_key(const call_context& context);

/// Whether this is the deadline of a call whose key waits for a later message. That is no failure of its service.
[[nodiscard]] inline bool is_expired_wait(const any_value& request, const error& failure) {
  const auto* const keyed = envelope_of<key_envelope>(request);
  return failure.code == errc::deadline_exceeded && keyed != nullptr && keyed->is_deferred;
}

[[nodiscard]] inline bool is_start(const any_value& request) {
  const auto* const keyed = envelope_of<key_envelope>(request);
  return keyed != nullptr && keyed->is_start;
}

/// The key whose handler this thread runs, if that needs no search to find its own handle.
struct running_key {
  const key_lifetime* session = nullptr;
  service_client* client = nullptr;  // its cell
};
// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): each thread has its own
[[gnu::tls_model("local-dynamic")]] inline constinit thread_local running_key key_of_thread;

/// Exists while this thread sends a call that a coroutine waits for.
struct awaiting_key {
  explicit awaiting_key(const key_lifetime* held) noexcept { of_thread = held; }
  ~awaiting_key() { of_thread = nullptr; }
  awaiting_key(const awaiting_key&) = delete;
  awaiting_key& operator=(const awaiting_key&) = delete;

  static inline thread_local const key_lifetime* of_thread = nullptr;  // the key that it holds
};

}  // namespace troupe::detail
