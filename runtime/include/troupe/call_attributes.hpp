#pragma once

#include <troupe/ids.hpp>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>

namespace troupe {

namespace detail {
class chunk_sink;
}  // namespace detail

/// Decides whose calls are rejected first under overload: by the admission of a service, and when
/// too many are open between nodes.
enum class call_priority : std::uint8_t { background, normal, urgent };

inline constexpr std::size_t max_caller_bytes = 256;
inline constexpr std::size_t max_routing_key_bytes = 512;
inline constexpr std::size_t max_trace_state_bytes = 512;
inline constexpr std::size_t max_idempotency_key_bytes = 256;

/// What a caller can learn about one call. It is filled before the response is delivered.
struct call_receipt {
  std::string version = {};  // that got the call; empty if it was rejected before
  request_id id = {};        // for `rollouts_handle::reward`
};

/// What a call carries besides its request, its deadline and its ids. It passes on to the calls
/// that a worker makes with its `call_context`, and to other nodes. A call with a longer text than
/// allowed gets `too_large`.
struct call_attributes {
  // On whose behalf the call is made. Rate limits count by this name. If it is empty, nested calls
  // get the path of the service that makes them.
  std::string caller = {};
  // Marks calls that belong together, such as those of one user. Empty means none.
  std::string routing_key = {};
  call_priority priority = call_priority::normal;
  // A stop request ends the call with `cancelled`, and reaches its worker and the calls of that.
  std::stop_token cancel = {};
  // The next two are for this call alone, and do not pass on. See docs/guides/rollouts.md.
  // The version that must get the call, or "best". If it is empty, the rollout of the service decides.
  std::string version = {};
  std::shared_ptr<call_receipt> receipt = {};  // for one call at a time
  std::string trace_state = {};  // the header `tracestate`, for `call_context::trace_headers`
  // A key with `recovery = store` executes the requests of one `caller` with this text once, and repeats
  // the first response. Any handler can read it, but it does not pass on. See docs/guides/keys.md.
  std::string idempotency_key = {};
  // Another request with the same `idempotency_key` gets the first response too, instead of `bad_input`.
  bool accepts_changed_request = false;
  // The reader of a streamed response. `call_streamed` of <troupe/stream.hpp> sets it. It does not pass on.
  std::shared_ptr<detail::chunk_sink> stream = {};
  // `version` may only be one that gets traffic, or one of `service_options::public_versions`. The HTTP server
  // sets it for each client that is no operator.
  bool pins_as_guest = false;

  friend bool operator==(const call_attributes&, const call_attributes&) = default;
};

namespace detail {

/// Null stands for the defaults, so that a call without attributes allocates nothing for them.
using shared_attributes = std::shared_ptr<const call_attributes>;

[[nodiscard]] inline const call_attributes& or_defaults(const shared_attributes& attributes) {
  static const call_attributes defaults;
  return attributes ? *attributes : defaults;
}

/// Attributes whose token is stopped by either of two others.
struct linked_attributes : call_attributes {
  struct forward {
    std::stop_source target;
    // The copy outlives a callback that destroys this object.
    void operator()() const { std::stop_source(target).request_stop(); }
  };

  void link(const shared_attributes& own, const shared_attributes& inherited) {
    sources = {own, inherited};
    cancel = own->cancel.stop_possible() ? own->cancel : inherited->cancel;
    if (cancel == inherited->cancel || !inherited->cancel.stop_possible()) return;
    const forward either{};
    cancel = either.target.get_token();
    own_link.emplace(own->cancel, either);
    inherited_link.emplace(inherited->cancel, either);
  }

  std::pair<shared_attributes, shared_attributes> sources;  // They may be links themselves.
  std::optional<std::stop_callback<forward>> own_link;
  std::optional<std::stop_callback<forward>> inherited_link;
};

[[nodiscard, gnu::noinline]] inline shared_attributes without_key_and_stream(
    const shared_attributes& attributes) {
  auto out = std::make_shared<linked_attributes>();
  static_cast<call_attributes&>(*out) = *attributes;
  out->idempotency_key.clear();
  out->accepts_changed_request = false;
  out->stream.reset();
  out->sources.first = attributes;  // It may forward a cancellation.
  return out;
}

/// Returns `own`, with the members of `inherited` for those that have their defaults. Both can cancel.
[[nodiscard]] inline shared_attributes merged(const shared_attributes& own,
                                              const shared_attributes& inherited) {
  if (!own) return inherited;
  if (!inherited) return own;
  const bool takes_cancel = inherited->cancel.stop_possible() && inherited->cancel != own->cancel;
  std::shared_ptr<linked_attributes> out;
  const auto copy = [&]() -> linked_attributes& {
    if (out) return *out;
    out = std::make_shared<linked_attributes>();
    static_cast<call_attributes&>(*out) = *own;
    return *out;
  };
  const auto inherit = [&, &defaults = or_defaults({})](auto call_attributes::* member) {
    if (*own.*member != defaults.*member || *inherited.*member == defaults.*member) return;
    copy().*member = *inherited.*member;
  };
  inherit(&call_attributes::caller);
  inherit(&call_attributes::routing_key);
  inherit(&call_attributes::priority);
  inherit(&call_attributes::version);
  // The limit goes with the version, so a handle of the program pins any version also for a guest.
  if (own->version.empty() && !inherited->version.empty())
    copy().pins_as_guest = inherited->pins_as_guest;
  inherit(&call_attributes::receipt);
  inherit(&call_attributes::trace_state);
  inherit(&call_attributes::idempotency_key);
  inherit(&call_attributes::accepts_changed_request);
  inherit(&call_attributes::stream);
  if (!out && !takes_cancel) return own;
  copy().link(own, inherited);
  return out;
}

}  // namespace detail
}  // namespace troupe
