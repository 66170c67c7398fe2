#pragma once

#include <troupe/interceptor.hpp>
#include <troupe/rng.hpp>
#include <troupe/validators.hpp>

#include <functional>
#include <stdexcept>

// Validators on a service and in a simulation. docs/guides/validators.md is the guide.
//
//   troupe::validate::rules<order> rules;
//   rules.request(&order::count, troupe::validate::number_bounds("count", 1, 9));
//   auto prices = node.add<pricing>("pricing", {.interceptors = {rules.rejecting()}});

namespace troupe::detail {

struct checked_request {
  const void* content = nullptr;
  time_point deadline;
  time_point now;
};

/// A `validate::rules` without its types.
struct any_rules {
  template <class... Arguments>
  struct rule {
    std::string subject;
    std::function<std::optional<validate::violation>(const Arguments&...)> check;
  };
  struct resource {
    validate::resource_limit limit;
    std::function<std::int64_t(const intercepted_call&)> amount;
  };

  const std::type_info* request_type = &typeid(void);
  const std::type_info* response_type = &typeid(void);  // `void` fits every service
  std::vector<rule<checked_request>> before = {};
  std::vector<resource> resources = {};
  std::vector<rule<intercepted_call, call_response>> after = {};
};

struct validation_policy {
  std::string name;  // of the interceptor
  bool rejects = false;
  // Gets the first violation of each rule.
  std::function<void(const validate::violation&)> report = {};
};

[[nodiscard]] interceptor_definition validation_of(any_rules rules, validation_policy policy);

// The edge values of a validator for a member, whose value in a valid request is the last argument.

template <class Wide, validate::measured_as<Wide> Value>
std::vector<Value> edges_like(const validate::basic_bounds<Wide>& bounds, validate::side wanted,
                              const Value& /*example*/) {
  return bounds.template edges<Value>(wanted);
}
inline std::vector<std::string> edges_like(const validate::text_bounds& bounds,
                                           validate::side wanted, const std::string& /*example*/) {
  return bounds.edges(wanted);
}
template <class Collection>
concept repeatable = std::copyable<typename Collection::value_type> &&
                     requires(Collection values, typename Collection::value_type element) {
                       values.resize(std::size_t{1}, element);
                     };
template <repeatable Collection>
std::vector<Collection> edges_like(const validate::size_bounds& bounds, validate::side wanted,
                                   const Collection& example) {
  if (!example.empty()) return bounds.edges<Collection>(wanted, *example.begin());
  throw std::invalid_argument("the example needs an element to repeat in " + bounds.subject());
}

template <class Validator, class Value>
concept has_edges =
    std::is_copy_assignable_v<Value> &&
    std::same_as<decltype(edges_like(std::declval<Validator>(), validate::side::inside,
                                     std::declval<Value>())),
                 std::vector<std::remove_const_t<Value>>>;

}  // namespace troupe::detail

namespace troupe::validate {

/// Makes the result of a check an invariant of a `troupe::simulation`.
///
///   validate::expect(world, seats.acquire(1));
template <class Simulation>
void expect(Simulation& world, const std::optional<violation>& violated) {
  if (!violated) return;
  // `explore` looks for a smaller run with the same first text, in which the value may differ.
  world.violate(violated->rule());
  world.violate(violated->text());
}

/// The rules of a service. Each function that adds one returns the object, so that they can be
/// chained. `Response` is needed only for `response`.
///
/// `get` is a pointer to a member, or a function of the request or response. Such functions run one at a time
/// on the shared threads, perhaps twice for a request, and must not block. If one throws, a rule that may reject the call fails it with
/// `crashed`, and any other counts a violation.
template <class Request, class Response = void>
class rules {
 public:
  static constexpr std::size_t max_resources =
      intercepted_call::max_note_bytes / sizeof(std::int64_t);

  /// A part of each request must pass the `check` of the validator.
  template <std::invocable<const Request&> Get, class Validator>
  rules& request(Get get, const Validator& validator) {
    if constexpr (std::is_member_object_pointer_v<Get>) add_edges(get, validator);
    return request(validator.subject(), [get = std::move(get), validator](const Request& value) {
      return validator.check(std::invoke(get, value));
    });
  }
  /// Each request must pass `check`, which returns a std::optional<violation>.
  template <std::invocable<const Request&> Check>
  rules& request(const std::string& subject, Check check) {
    rules_.before.push_back(
        {subject, [check = std::move(check)](const detail::checked_request& call) {
           return check(*static_cast<const Request*>(call.content));
         }});
    return *this;
  }
  /// Bounds the time that a call has left when it arrives.
  rules& deadline(const deadline_bounds& bounds) {
    rules_.before.push_back({bounds.subject(), [bounds](const detail::checked_request& call) {
                               return bounds.check(call.deadline, call.now);
                             }});
    return *this;
  }

  /// Each call holds the whole number that `get` returns until its caller has a response. Throws
  /// std::length_error beyond `max_resources`, which includes `concurrency`.
  template <std::invocable<const Request&> Get>
  rules& resource(Get get, const resource_limit& limit) {
    if (rules_.resources.size() == max_resources) {
      throw std::length_error("too many resources in one set of rules: begin another set for " +
                              limit.subject());
    }
    rules_.resources.push_back({limit, [get = std::move(get)](const intercepted_call& call) {
                                  constexpr auto max = std::numeric_limits<std::int64_t>::max();
                                  const auto amount = std::invoke(get, request_of(call));
                                  return std::cmp_less(amount, max)
                                             ? static_cast<std::int64_t>(amount)
                                             : max;
                                }});
    return *this;
  }
  /// At most this many calls are open at once. The subject is "open calls".
  rules& concurrency(std::int64_t max) {
    return resource([](const Request&) { return 1; }, resource_limit("open calls", max));
  }

  // The work is done when these two are checked, so they never change a response.

  /// A part of each successful response must pass the `check` of the validator.
  template <class Get, class Validator>
  rules& response(Get get, const Validator& validator) {
    static_assert(!std::is_void_v<Response>, "name the type: rules<Request, Response>");
    const auto check = [get = std::move(get), validator](const intercepted_call&,
                                                         const call_response& ended) {
      const auto* value = static_cast<const Response*>(ended.shared_value().get());
      return value ? validator.check(std::invoke(get, *value)) : std::nullopt;
    };
    rules_.after.push_back({validator.subject(), check});
    return *this;
  }
  /// Bounds the time from the arrival of a call to its response or error.
  rules& response_time(const duration_bounds& bounds) {
    const auto check = [bounds](const intercepted_call& call, const call_response&) {
      return bounds.check(call.now() - call.arrival());
    };
    rules_.after.push_back({bounds.subject(), check});
    return *this;
  }

  // Interceptors with a copy of the rules so far. Each service keeps its own account of resources.
  // Adding a service with other types throws std::invalid_argument.

  /// The caller gets the first violation as an error, and no worker sees the request.
  [[nodiscard]] interceptor_definition rejecting() const {
    return detail::validation_of(rules_, {.name = "validate_rejecting", .rejects = true});
  }
  /// Violations are counted, and the call goes on.
  [[nodiscard]] interceptor_definition counting() const {
    return detail::validation_of(rules_, {.name = "validate_counting"});
  }
  /// Like `counting`, and a violation fails the run of this `troupe::simulation`. The interceptor is
  /// for its services only.
  template <class Simulation>
  [[nodiscard]] interceptor_definition invariants(Simulation& world) const {
    const auto report = [&world](const violation& violated) { expect(world, violated); };
    return detail::validation_of(rules_, {.name = "validate_invariants", .report = report});
  }

  /// Makes requests for `service_load::request`: copies of `example` in which each member with bounds
  /// has an allowed edge value. In `invalid_ratio` of them, one member is just outside of its bounds.
  /// Throws std::invalid_argument if the rules have no such values.
  [[nodiscard]] std::function<Request(rng&)> edge_requests(const Request& example,
                                                           double invalid_ratio = 0) const {
    auto inside = changes_of(example, side::inside);
    auto outside = changes_of(example, side::outside);
    if (inside.empty() || (invalid_ratio > 0 && outside.empty())) {
      throw std::invalid_argument("these rules have no edge values: add bounds for a member");
    }
    return [example, invalid_ratio, inside = std::move(inside),
            outside = std::move(outside)](rng& random) {
      Request next = example;
      for (const change& apply : inside) apply(next, random);
      if (random.chance(invalid_ratio)) outside[random.below(outside.size())](next, random);
      return next;
    };
  }

 private:
  /// Sets one member to one of its edge values.
  using change = std::function<void(Request&, rng&)>;

  // The type was checked when the interceptor was made.
  static const Request& request_of(const intercepted_call& call) {
    return *static_cast<const Request*>(call.shared_request().get());
  }

  template <class Value, class Owner, class Validator>
  void add_edges(Value Owner::* member, const Validator& validator) {
    if constexpr (detail::has_edges<Validator, Value>) {
      edges_.emplace_back([member, validator](const Request& example, side wanted) -> change {
        auto values = detail::edges_like(validator, wanted, example.*member);
        if (values.empty()) return nullptr;
        return [member, values = std::move(values)](Request& next, rng& random) {
          next.*member = values[random.below(values.size())];
        };
      });
    }
  }
  [[nodiscard]] std::vector<change> changes_of(const Request& example, side wanted) const {
    std::vector<change> changes;
    for (const auto& make : edges_) {
      if (change next = make(example, wanted)) changes.push_back(std::move(next));
    }
    return changes;
  }

  detail::any_rules rules_{.request_type = &typeid(Request), .response_type = &typeid(Response)};
  std::vector<std::function<change(const Request&, side)>> edges_;
};

}  // namespace troupe::validate
