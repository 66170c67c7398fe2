#pragma once

// The spans that a program adds to those of the runtime. docs/guides/tracing.md is the guide.
//
//   troupe::task<price> operator()(const order& request, troupe::call_context& context) {
//     auto span = context.span("look up rates");
//     span.set("shop.currency", request.currency);
//     co_return co_await rates.call(request);  // a child of the span
//   }

#include <troupe/error.hpp>
#include <troupe/log.hpp>

#include <concepts>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

namespace troupe {

using span_value = std::variant<std::string, std::int64_t, double, bool>;

namespace detail {
struct open_span;
struct end_span {
  void operator()(open_span* span) const noexcept;
};
}  // namespace detail

/// A part of the work for a request. It ends when it is destroyed; if an exception does that, it has
/// failed. In a trace that is not recorded it does nothing. For one thread at a time.
class trace_span {
 public:
  static constexpr std::size_t max_attributes = 32;   // Further ones are dropped and counted,
  static constexpr std::size_t max_events = 32;       // like further events.
  static constexpr std::size_t max_text_bytes = 256;  // Longer names, keys and values are cut.

  trace_span() = default;
  explicit trace_span(std::unique_ptr<detail::open_span, detail::end_span> open)
      : open_(std::move(open)) {}

  [[nodiscard]] bool is_recorded() const noexcept { return open_ != nullptr; }

  /// Sets an attribute. Values leave the process unchanged, so never pass a secret.
  void set(std::string_view key, std::string_view value) {
    if (open_) store(key, std::string(value.substr(0, 2 * max_text_bytes)));
  }
  template <class Number>
    requires std::is_arithmetic_v<Number>
  void set(std::string_view key, Number value) {
    using integer = std::conditional_t<std::same_as<Number, bool>, bool, std::int64_t>;
    using stored = std::conditional_t<std::floating_point<Number>, double, integer>;
    if (open_) store(key, static_cast<stored>(value));
  }
  /// Notes that something has happened now.
  void event(std::string_view name);
  void fail(errc code) noexcept;
  void end() noexcept { open_.reset(); }

 private:
  void store(std::string_view key, span_value value);

  std::unique_ptr<detail::open_span, detail::end_span> open_;
};

/// For modules, outside of workers: begins a span of the service `name` below the position of `trace`, or
/// as its root. What gets `trace` afterwards is below the span. `traces` is that of `module_parts`.
[[nodiscard]] trace_span start_span(const std::shared_ptr<detail::tracer>& traces,
                                    std::string_view name, trace_id& trace);

/// The headers `traceparent` and `tracestate` for a request to another system. `state` is the
/// `trace_state` of the `call_attributes`.
[[nodiscard]] std::vector<std::pair<std::string, std::string>> trace_headers(
    const trace_id& trace, std::string_view state = {});

}  // namespace troupe
