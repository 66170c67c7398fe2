#pragma once

#include <troupe/error.hpp>

#include <algorithm>
#include <chrono>
#include <cmath>
#include <concepts>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

// Validators as plain classes, without clock, thread or actor. <troupe/validate.hpp> applies them to
// services and simulations, and docs/guides/validators.md is the guide.
//
//   const troupe::validate::number_bounds count("count", 1, 9);
//   if (const auto violated = count.check(order.count)) return violated->to_error();
//
// A check returns `nullopt` if the value is allowed. Both ends of all bounds are allowed. A constructor
// throws std::invalid_argument if the subject is empty or the bounds allow nothing. Functions that are
// `const` may be called by several threads at once.

namespace troupe::validate {

struct violation {
  std::string subject;  // "count"
  std::string value;    // "12"
  std::string limit;    // "at most 9"
  errc code = errc::bad_input;

  /// "count must be at most 9"
  [[nodiscard]] std::string rule() const;
  /// "count must be at most 9, not 12"
  [[nodiscard]] std::string text() const;
  [[nodiscard]] error to_error() const { return {code, text()}; }
};

/// These hold every number and every std::chrono duration without overflow, so that values and
/// bounds of different types compare by what they mean.
using wide_number = long double;
using wide_duration = std::chrono::duration<wide_number, std::nano>;
static_assert(std::numeric_limits<wide_number>::digits >= 64);

/// A number for `wide_number`, and a duration for `wide_duration`.
template <class Value, class Wide>
concept measured_as = std::convertible_to<Value, Wide> &&
                      (std::is_arithmetic_v<Value> || std::is_arithmetic_v<typename Value::rep>);

/// Which edge values are wanted: those that are just allowed, or those that just violate.
enum class side : std::uint8_t { inside, outside };

/// What all validators have: the name of the thing that they check.
class named_subject {
 public:
  explicit named_subject(std::string subject);
  [[nodiscard]] const std::string& subject() const noexcept { return subject_; }

 private:
  std::string subject_;
};

/// Use it as `number_bounds` or `duration_bounds`. NaN is never allowed.
template <class Wide>
class basic_bounds : public named_subject {
 public:
  basic_bounds(std::string subject, Wide min, Wide max);

  [[nodiscard]] std::optional<violation> check(Wide value) const {
    if (allows(value)) return std::nullopt;
    return describe(value);
  }

  /// The values of this type at and next to the bounds and zero, in ascending order. NaN is the last
  /// one outside. A bound that the type cannot reach is replaced by the end of the type's range.
  template <measured_as<Wide> Value>
  [[nodiscard]] std::vector<Value> edges(side wanted = side::inside) const {
    std::vector<Value> values;
    for (const Wide anchor : {min_, allows(Wide{0}) ? Wide{0} : min_, max_}) {
      for (const auto number : numbers_around<Value>(anchor)) values.emplace_back(number);
    }
    std::erase_if(values, [&](Value value) { return allows(value) != (wanted == side::inside); });
    std::sort(values.begin(), values.end());
    values.erase(std::unique(values.begin(), values.end()), values.end());
    if constexpr (std::is_floating_point_v<Value>) {
      if (wanted == side::outside) values.push_back(std::numeric_limits<Value>::quiet_NaN());
    }
    return values;
  }

 private:
  static wide_number number_of(wide_number value) { return value; }
  static wide_number number_of(wide_duration value) { return value.count(); }

  /// Three neighbours, in the unit and the representation of `Value`.
  template <class Value>
  static auto numbers_around(Wide anchor) {
    if constexpr (!std::is_arithmetic_v<Value>) {
      return neighbours<typename Value::rep>(anchor / Wide(Value(1)));
    } else {
      return neighbours<Value>(anchor);
    }
  }
  template <class Number>
  static std::vector<Number> neighbours(wide_number anchor) {
    constexpr Number min = std::numeric_limits<Number>::lowest();
    constexpr Number max = std::numeric_limits<Number>::max();
    const auto middle = static_cast<Number>(std::clamp<wide_number>(anchor, min, max));
    if constexpr (std::is_floating_point_v<Number>) {
      return {std::nextafter(middle, min), middle, std::nextafter(middle, max)};
    } else {
      return {middle == min ? min : static_cast<Number>(middle - 1), middle,
              middle == max ? max : static_cast<Number>(middle + 1)};
    }
  }

  // The operator >= of durations is "not less", which NaN would pass.
  [[nodiscard]] bool allows(Wide value) const {
    return number_of(value) >= number_of(min_) && number_of(value) <= number_of(max_);
  }
  [[nodiscard]] violation describe(Wide value) const;

  Wide min_;
  Wide max_;
};

using number_bounds = basic_bounds<wide_number>;
using duration_bounds = basic_bounds<wide_duration>;

/// Bounds of the time that is left until a deadline. Without `min`, it must not have passed.
class deadline_bounds : public named_subject {
 public:
  explicit deadline_bounds(const std::string& subject, wide_duration min = wide_duration::zero(),
                           wide_duration max = wide_duration::max())
      : named_subject(subject), time_left_(subject, min, max) {}

  [[nodiscard]] std::optional<violation> check(time_point deadline, time_point now) const {
    return time_left_.check(wide_duration(deadline.time_since_epoch()) - now.time_since_epoch());
  }

 private:
  duration_bounds time_left_;
};

/// Bounds of the number of elements in a collection. Too many are `too_large`.
class size_bounds : public named_subject {
 public:
  static constexpr std::size_t max_edge_size = (1U << 20U) + 1;  // larger edge values are left out

  size_bounds(std::string subject, std::size_t min, std::size_t max, std::string unit = "element");

  template <class Collection>
  [[nodiscard]] std::optional<violation> check(const Collection& values) const {
    const auto size = static_cast<std::size_t>(std::size(values));
    if (size >= min_ && size <= max_) return std::nullopt;
    return describe(size);
  }

  /// The sizes at and next to the bounds, in ascending order.
  [[nodiscard]] std::vector<std::size_t> edge_sizes(side wanted = side::inside) const;
  /// Collections of these sizes that repeat `element`.
  template <class Collection>
  [[nodiscard]] std::vector<Collection> edges(
      side wanted = side::inside, const typename Collection::value_type& element = {}) const {
    std::vector<Collection> values;
    for (const std::size_t size : edge_sizes(wanted)) values.emplace_back(size, element);
    return values;
  }

 private:
  [[nodiscard]] violation describe(std::size_t size) const;

  std::size_t min_;
  std::size_t max_;
  std::string unit_;
};

enum class characters : std::uint8_t { any_bytes, utf8, printable_ascii };

/// Bounds of the bytes of a text, and its characters. A violation does not quote the text.
class text_bounds : public named_subject {
 public:
  text_bounds(const std::string& subject, std::size_t min_bytes, std::size_t max_bytes,
              characters allowed = characters::utf8)
      : named_subject(subject), bytes_(subject, min_bytes, max_bytes, "byte"), allowed_(allowed) {}

  [[nodiscard]] std::optional<violation> check(std::string_view text) const;
  /// Texts of the edge sizes, and texts of an allowed size that end with an unusual character.
  [[nodiscard]] std::vector<std::string> edges(side wanted = side::inside) const;

 private:
  size_bounds bytes_;
  characters allowed_;
};

/// The violation of `transitions`. Names are cut after 64 bytes, and control characters are escaped.
[[nodiscard]] violation forbidden_transition(const std::string& subject, std::string_view from,
                                             std::string_view to,
                                             const std::vector<std::string>& successors);

/// The allowed transitions of a state machine. Staying in a state is a transition like any other.
/// States are texts, numbers or enumerations; violations use their `to_string` if they have one.
template <class State>
class transitions : public named_subject {
 public:
  transitions(std::string subject, std::vector<std::pair<State, State>> allowed)
      : named_subject(std::move(subject)), allowed_(std::move(allowed)) {}

  [[nodiscard]] std::optional<violation> check(const State& from, const State& to) const {
    for (const auto& [source, successor] : allowed_) {
      if (source == from && successor == to) return std::nullopt;
    }
    std::vector<std::string> successors;
    for (const auto& [source, successor] : allowed_) {
      if (source == from) successors.push_back(name_of(successor));
    }
    return forbidden_transition(subject(), name_of(from), name_of(to), successors);
  }

 private:
  static std::string name_of(const State& state) {
    if constexpr (std::is_convertible_v<State, std::string_view>) {
      return std::string(state);
    } else if constexpr (requires { to_string(state); }) {
      return std::string(to_string(state));
    } else {
      return std::to_string(static_cast<std::int64_t>(state));
    }
  }

  std::vector<std::pair<State, State>> allowed_;
};

/// Keeps account of something that is taken and given back, such as bytes or seats.
class resource_limit : public named_subject {
 public:
  /// `max` must be at least 1.
  resource_limit(std::string subject, std::int64_t max);

  /// Whether `amount` more would fit. If not, the code is `overloaded`, or `too_large` if it can never
  /// fit, or `bad_input` if it is negative.
  [[nodiscard]] std::optional<violation> check(std::int64_t amount) const;
  /// Takes `amount` unless that is a violation.
  [[nodiscard]] std::optional<violation> acquire(std::int64_t amount);
  /// Takes `amount` also beyond the limit. Returns how much to release later, which is 0 for a
  /// negative amount, and less than `amount` if the sum would overflow.
  [[nodiscard]] std::int64_t overdraw(std::int64_t amount) noexcept;
  /// To give back more than is used is a violation, and changes nothing.
  std::optional<violation> release(std::int64_t amount);

  [[nodiscard]] std::int64_t used() const noexcept { return used_; }

 private:
  std::int64_t max_;
  std::int64_t used_ = 0;
};

/// Keeps account of how many are inside of something at the same time. Nobody waits for a turn.
class concurrency_limit : private resource_limit {
 public:
  using resource_limit::resource_limit;
  using resource_limit::subject;

  /// After a violation the caller is not inside, and must not leave.
  [[nodiscard]] std::optional<violation> enter() { return acquire(1); }
  /// It is a violation if nobody is inside.
  std::optional<violation> leave() { return release(1); }

  [[nodiscard]] std::int64_t inside() const noexcept { return used(); }
};

}  // namespace troupe::validate
