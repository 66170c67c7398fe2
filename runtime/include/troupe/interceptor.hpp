#pragma once

#include <troupe/call_attributes.hpp>
#include <troupe/interface.hpp>
#include <troupe/log.hpp>
#include <troupe/module/metric_registry.hpp>
#include <troupe/worker.hpp>

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <functional>
#include <memory>
#include <string>
#include <type_traits>
#include <typeinfo>
#include <utility>

// Code that runs before and after each call of a service or of a stage. docs/guides/interceptors.md is the
// guide.
//
//   struct members_only : troupe::interceptor {
//     troupe::interception before(troupe::intercepted_call& call) override {
//       if (!call.attributes().caller.empty()) return troupe::interception::pass();
//       return troupe::interception::reject({troupe::errc::bad_input, "name the caller"});
//     }
//   };
//   node.add<pricing>("pricing", {.interceptors = {troupe::interceptor_of<members_only>("members")}});

namespace troupe {

namespace interceptors {
class call_table;
}  // namespace interceptors

/// What is called.
struct call_target {
  enum class category : std::uint8_t { service, stage };

  category kind = category::service;
  std::string name = {};  // the path of a service, "services/pricing", or a stage, "grammar"
  const std::type_info* request_type = &typeid(void);
  const std::type_info* response_type = &typeid(void);
};

/// What an interceptor decides about a call.
struct interception {
  enum class action : std::uint8_t { pass, reject, respond, delay };

  /// The call goes on to the next interceptor, or to the workers.
  [[nodiscard]] static interception pass() { return {}; }
  /// The caller gets this error.
  [[nodiscard]] static interception reject(error reason) {
    return {.kind = action::reject, .reason = std::move(reason)};
  }
  /// The caller gets this value, or `crashed` if that is not of the target's response type.
  template <class Response>
  [[nodiscard]] static interception respond(Response value) {
    return respond_shared(detail::to_any(std::move(value)), typeid(Response));
  }
  /// The same for interceptors that do not know the type, see `call_response::shared_value`.
  [[nodiscard]] static interception respond_shared(std::shared_ptr<const void> value,
                                                   const std::type_info& type) {
    return {.kind = action::respond, .value = std::move(value), .type = &type};
  }
  /// The call passes after this time, unless `held_call::resume` or its deadline comes first.
  [[nodiscard]] static interception delay(duration time) {
    return {.kind = action::delay, .time = time};
  }
  /// The call waits for `held_call::resume`, until its deadline.
  [[nodiscard]] static interception hold() { return delay(duration::max()); }

  action kind = action::pass;
  error reason = {};
  std::shared_ptr<const void> value = {};
  const std::type_info* type = nullptr;
  duration time{0};
};

namespace detail {

/// Names a call while it is at one interceptor.
struct held_call_key {
  std::uint64_t serial = 0;
  std::uint32_t index = 0;
  std::uint32_t interceptor_index = 0;

  static constexpr std::uint32_t cancellation = UINT32_MAX;  // as the index: wherever it is
};

/// What interceptors see of a job, besides its id and its deadline.
struct call_content {
  any_value request = {};
  trace_id trace = {};
  shared_attributes attributes = {};
  bool is_internal = false;  // a notice of the runtime to a worker, which no interceptor sees
  call_origin origin = {};
};

using resume_function = std::function<void(held_call_key, interception)>;

}  // namespace detail

/// Ends the wait of a call that an interceptor delays or holds. Thread-safe, never blocks, and may
/// outlive the node.
class held_call {
 public:
  held_call(std::shared_ptr<const detail::resume_function> resume, detail::held_call_key key)
      : resume_(std::move(resume)), key_(key) {}

  /// Has no effect if the call no longer waits at this interceptor.
  void resume(interception decision = interception::pass()) const {
    (*resume_)(key_, std::move(decision));
  }

 private:
  std::shared_ptr<const detail::resume_function> resume_;
  detail::held_call_key key_;
};

/// One call. The reference is valid only until the function of the interceptor returns.
class intercepted_call {
 public:
  static constexpr std::size_t max_note_bytes = 48;

  [[nodiscard]] const call_target& target() const noexcept { return *target_; }
  /// The caller, the routing key and the priority.
  [[nodiscard]] const call_attributes& attributes() const {
    return detail::or_defaults(attributes_);
  }
  /// Whether a request that this service has accepted waits for the call. A limit that holds it back may deadlock.
  [[nodiscard]] bool is_admitted() const noexcept { return origin_.is_admitted; }
  [[nodiscard]] const detail::call_origin& origin() const noexcept { return origin_; }
  [[nodiscard]] const log_context& ids() const noexcept { return ids_; }
  [[nodiscard]] time_point deadline() const noexcept { return deadline_; }
  /// When the call reached the first interceptor.
  [[nodiscard]] time_point arrival() const noexcept { return arrival_; }
  /// The time of the node's clock, which is virtual in a simulation.
  [[nodiscard]] time_point now() const noexcept { return now_; }

  /// Returns null if the request has another type.
  template <class Request>
  [[nodiscard]] const Request* request() const noexcept {
    const bool matches = *target_->request_type == typeid(Request);
    return matches ? static_cast<const Request*>(request_.get()) : nullptr;
  }
  /// The request as an object of `call_target::request_type` that may be kept.
  [[nodiscard]] const std::shared_ptr<const void>& shared_request() const noexcept {
    return request_;
  }

  /// For the interceptor that is about to delay or hold this call.
  [[nodiscard]] held_call handle() const { return {*resume_, key_}; }

  /// Keeps a value from `before` to `after`. Each interceptor has its own for each call, whose bytes
  /// are zero until it is set.
  template <class Note>
    requires std::is_trivially_copyable_v<Note> && (sizeof(Note) <= max_note_bytes)
  void set_note(const Note& note) noexcept {
    std::memcpy(note_->data(), &note, sizeof note);
  }
  template <class Note>
    requires std::is_trivially_copyable_v<Note> && (sizeof(Note) <= max_note_bytes)
  [[nodiscard]] Note note() const noexcept {
    Note out{};
    std::memcpy(static_cast<void*>(&out), note_->data(), sizeof out);
    return out;
  }

 private:
  friend class interceptors::call_table;
  using note_bytes = std::array<std::byte, max_note_bytes>;

  const call_target* target_ = nullptr;
  const std::shared_ptr<const detail::resume_function>* resume_ = nullptr;
  detail::held_call_key key_;
  detail::shared_attributes attributes_;
  detail::any_value request_;
  detail::call_origin origin_;
  log_context ids_;
  time_point deadline_;
  time_point arrival_;
  time_point now_;
  note_bytes* note_ = nullptr;
};

/// How a call has ended. The reference is valid only until `interceptor::after` returns.
class call_response {
 public:
  /// Has the code `none` after a success.
  [[nodiscard]] const error& failure() const noexcept { return failure_; }
  /// Returns null after a failure, or if the response has another type.
  template <class Response>
  [[nodiscard]] const Response* value() const noexcept {
    return *type_ == typeid(Response) ? static_cast<const Response*>(value_.get()) : nullptr;
  }
  /// The value as an object of `call_target::response_type` that may be kept. Null after a failure.
  [[nodiscard]] const std::shared_ptr<const void>& shared_value() const noexcept { return value_; }
  /// False if the call ended before it joined the queue of the workers, so that the response says
  /// nothing about them.
  [[nodiscard]] bool was_accepted() const noexcept { return was_accepted_; }

 private:
  friend class interceptors::call_table;

  error failure_;
  detail::any_value value_;
  const std::type_info* type_ = &typeid(void);
  bool was_accepted_ = false;
};

/// One object serves one service or stage, also over its restarts. Its functions run on the shared
/// threads, one at a time, so its members need no lock. They must not block.
///
/// If a function throws, the call gets `crashed` with the name of the interceptor, the log gets the
/// reason, and other calls are not affected.
class interceptor : public interface {
 public:
  [[nodiscard]] virtual interception before(intercepted_call& /*call*/) {
    return interception::pass();
  }
  /// Called exactly once for each call that `before` has passed, delayed or held, however it ends.
  /// `reject` and `respond` replace the response. A response cannot be delayed.
  [[nodiscard]] virtual interception after(const intercepted_call& /*call*/,
                                           const call_response& /*response*/) {
    return interception::pass();
  }
  /// Called soon after it has begun to hold a call, and then at the time that it returns, for as
  /// long as it holds any. If it throws, these calls fail.
  [[nodiscard]] virtual time_point tick(time_point /*now*/) { return time_point::max(); }
};

/// `before` runs in ascending order of these numbers, and `after` in the opposite one. Any other
/// number may be used, too. Among equal ones, the node's interceptors come before the service's own,
/// and each in the order of their list.
namespace interceptor_position {
inline constexpr int observe = 100;  // sees each call, and the response as its caller gets it
inline constexpr int metrics = 200;
inline constexpr int rate_limit = 300;
inline constexpr int standard = 400;  // checks of callers and requests
inline constexpr int routing = 500;   // sends calls, or copies of them, elsewhere
inline constexpr int cache = 600;
inline constexpr int admission = 700;
inline constexpr int bulkhead = 800;
inline constexpr int breaker = 900;
}  // namespace interceptor_position

/// What the factory of an interceptor can use. An interceptor may keep a copy.
struct interceptor_context {
  call_target target;
  std::shared_ptr<metric_registry> metrics;
  logger log;
};

struct interceptor_definition {
  std::string name = {};  // for errors, logs and metrics; unique among those of one target
  int position = interceptor_position::standard;
  // Is asked once for each target when that is added, and returns null to decline. If it throws, the
  // target does not start.
  std::function<std::shared_ptr<interceptor>(const interceptor_context&)> make = {};
};

/// Describes an interceptor that is constructed from copies of `arguments`, after its
/// `interceptor_context` if it takes one. It is made for every target, unless its class has a
/// function `static bool applies_to(const call_target&)` that declines.
template <class Interceptor, class... Arguments>
[[nodiscard]] interceptor_definition interceptor_of(const std::string& name,
                                                    int position = interceptor_position::standard,
                                                    Arguments... arguments) {
  auto make = [... arguments = std::move(arguments)](
                  const interceptor_context& context) -> std::shared_ptr<interceptor> {
    if constexpr (requires { Interceptor::applies_to(context.target); }) {
      if (!Interceptor::applies_to(context.target)) return nullptr;
    }
    if constexpr (std::is_constructible_v<Interceptor, const interceptor_context&,
                                          const Arguments&...>) {
      return std::make_shared<Interceptor>(context, arguments...);
    } else {
      return std::make_shared<Interceptor>(arguments...);
    }
  };
  return {.name = name, .position = position, .make = std::move(make)};
}

}  // namespace troupe
