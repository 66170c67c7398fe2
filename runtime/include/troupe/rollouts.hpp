#pragma once

// Versions of services, their rollouts, and feature gates. A program that includes this header links the
// target troupe::rollouts. docs/guides/rollouts.md is the guide.
//
//   troupe::node node(settings, {troupe::rollouts_module(), troupe::store_module()});
//   auto prices = node.add<pricing>("pricing");
//   node.add_version<pricing_v2>("pricing", "2.0");
//   troupe::error problem = node.find_module<troupe::rollouts_handle>().start("pricing", {"2.0"});

#include <troupe/group.hpp>
#include <troupe/http.hpp>
#include <troupe/module_definition.hpp>
#include <troupe/rollout_options.hpp>

#include <functional>
#include <memory>
#include <optional>
#include <sstream>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe {

namespace detail {

template <class T>
[[nodiscard]] std::string example_text(const T& value) {
  if constexpr (requires { value.ShortDebugString(); }) {
    return value.ShortDebugString();
  } else if constexpr (protobuf_convertible<T>) {
    return example_text(value.to_proto());
  } else if constexpr (requires(std::ostream& out) { out << value; }) {
    std::ostringstream text;
    text << value;
    return text.str();
  } else {
    return "(its type has no operator<<)";
  }
}

struct same_response {
  template <class T>
  bool operator()(const T& primary, const T& shadow) const {
    if constexpr (serializable<T> && !std::equality_comparable<T>) {
      return serialize(primary) == serialize(shadow);
    } else {
      return primary == shadow;
    }
  }
};

template <class Response, class Same>
struct untyped_comparison {
  Same same;

  bool operator()(const void* primary, const void* shadow) const {
    return same(*static_cast<const Response*>(primary), *static_cast<const Response*>(shadow));
  }
};

}  // namespace detail

/// For `service_options::shadow`: says that a request may be executed by a second version as well, because it
/// changes nothing. `same(primary, shadow)` compares two responses; it must be thread-safe and fast.
template <class Request, class Response, class Same = detail::same_response>
[[nodiscard]] service_shadow safe_to_shadow(Same same = {}) {
  static_assert(detail::is_copyable<Response>(), "a shadow needs responses that can be copied");
  return {.request_type = &typeid(Request),
          .response_type = &typeid(Response),
          .same = detail::untyped_comparison<Response, Same>{std::move(same)},
          .request_text =
              [](const void* value) {
                return detail::example_text(*static_cast<const Request*>(value));
              },
          .response_text =
              [](const void* value) {
                return detail::example_text(*static_cast<const Response*>(value));
              }};
}

/// For `service_options::warm_up`: each new version must answer these within 10 s before it gets a call.
template <class Request>
[[nodiscard]] service_warm_up warm_up_by(const std::vector<Request>& requests) {
  service_warm_up out{.request_type = &typeid(Request)};
  for (const Request& request : requests) out.requests.push_back(detail::to_any(request));
  return out;
}

/// How a piece of work has ended for which the program had asked a gate.
struct gate_outcome {
  bool was_open = false;  // what `is_open` had said
  bool has_failed = false;
  duration elapsed{0};
};

/// A switch that operators turn while the program runs. Thread-safe, never blocks, and may outlive the node.
class feature_gate : public interface, public std::enable_shared_from_this<feature_gate> {
 public:
  /// The lists of the gate name tenants. Its share counts by `key`, or without one by the tenant.
  [[nodiscard]] virtual bool is_open(std::string_view tenant = {},
                                     std::string_view key = {}) const = 0;
  /// Returns `unavailable` with the reason if it is closed for the caller and the routing key.
  [[nodiscard]] virtual error check(const call_attributes& attributes) const = 0;
  /// Gives evidence to the criteria `errors` and `latency` of a gate that opens in steps. Report both sides
  /// alike, with the tenant and the key that `is_open` got. At other times it does nothing.
  virtual void report(std::string_view /*tenant*/, std::string_view /*key*/,
                      const gate_outcome& /*outcome*/) const {}

  /// Returns the route, which now answers 503 with the reason while the gate is closed.
  [[nodiscard]] http_route guard(http_route route) const {
    route.handler = [gate = shared_from_this(), handler = std::move(route.handler)](
                        http_request request, http_responder respond) {
      if (const error problem = gate->check(request.attributes))
        return respond(error_response(problem));
      handler(std::move(request), std::move(respond));
    };
    return route;
  }
};

struct gate_order {
  enum class action : std::uint8_t {
    on,     // opens it for all who are not denied; with tenants, allows these
    off,    // closes it for all, whatever its lists say; with tenants, denies these
    share,  // opens it for the allowed tenants and for `percent` of the others
    remove  // forgets it, so that the default of the program holds again
  };

  action kind = action::on;
  double percent = 0;
  std::vector<std::string> tenants = {};
  // With steps, `share` goes through these in place of `percent`, as a canary does, and back to 0 % if a
  // criterion fails. The rest is as in `rollout_options`, and needs steps. See docs/guides/gates.md.
  std::vector<rollout_step> steps = {};
  // A criterion that does more than report needs `feature_gate::report`.
  rollout_criteria criteria = {.errors = {0.005, true}, .latency = {0.025, true}};
  duration slow{0};
  std::vector<std::string> objectives = {};
  std::vector<std::string> alerts = {};
};

struct rollout_status {
  std::string active;
  std::string previous = {};  // where `roll_back` leads; empty if nowhere
  // The rest is about the latest rollout.
  rollout_phase phase = rollout_phase::none;
  std::vector<std::string> versions = {};
  double percent = 0;  // of all new versions together
  rollout_verdict verdict = rollout_verdict::inconclusive;
  std::string reason = {};   // of the verdict, or of the end
  std::string problem = {};  // why this node may be behind; empty if it is not
};

/// What the orders have decided for a service. A node may not have followed them yet.
struct rollout_plan {
  std::string active = {};  // empty if the service has never had an order
  std::string previous = {};
  std::vector<std::string> on_trial = {};    // the versions of the rollout that is open
  rollout_kind kind = rollout_kind::canary;  // of that rollout
  std::vector<std::string> withdrawn = {};   // the last 100 that were taken back
};

/// What a program does with the rollouts of its node: `node.find_module<rollouts_handle>()`. A service in a
/// group has a name like "shop/pricing". Thread-safe.
///
/// Orders are transactions of the store, so they block like its functions and hold for all nodes that share
/// it. They return `bad_input` with the reason if they are rejected, and `unavailable` if the store is down.
class rollouts_handle : public interface {
 public:
  /// Only an experiment takes more than one version. It replaces a shadow, and a canary of the same version
  /// with a smaller share.
  [[nodiscard]] virtual error start(const std::string& service,
                                    const std::vector<std::string>& versions,
                                    const rollout_options& options = {},
                                    const order_note& note = {}) = 0;
  /// Makes a version the active one without a trial, as soon as all nodes have it ready.
  [[nodiscard]] virtual error activate(const std::string& service, const std::string& version,
                                       const order_note& note = {}) = 0;
  /// The same for the version of the running rollout, unless it has failed.
  [[nodiscard]] virtual error promote(const std::string& service, const order_note& note = {}) = 0;
  /// Ends the running rollout. The active version gets all calls again.
  [[nodiscard]] virtual error abort(const std::string& service, const order_note& note = {}) = 0;
  /// The same if a canary or an experiment runs. Otherwise the previous version becomes the active one.
  [[nodiscard]] virtual error roll_back(const std::string& service,
                                        const order_note& note = {}) = 0;
  [[nodiscard]] virtual error change_gate(const std::string& name, const gate_order& order,
                                          const order_note& note = {}) = 0;

  // These do not block.

  /// Returns `bad_input` if no service of this name has versions.
  [[nodiscard]] virtual result<rollout_status> status(const std::string& service) const = 0;
  /// Reports the reward of a call, on any node. The id is that of its `call_context` or `call_receipt`.
  /// Returns `bad_input` if no running rollout has rewards, or if the value is out of their range.
  [[nodiscard]] virtual error reward(const std::string& service, request_id call, double value) = 0;
  /// The gate of this name. `is_open` holds until an operator changes it. Throws std::invalid_argument
  /// if the name is not allowed.
  [[nodiscard]] virtual std::shared_ptr<const feature_gate> gate(const std::string& name,
                                                                 bool is_open = false) = 0;

  /// Reads the store, and blocks like the orders.
  [[nodiscard]] virtual result<rollout_plan> stored_plan(const std::string& /*service*/) const {
    return error{errc::bad_config, "these rollouts have no store"};
  }
};

/// The module "rollouts", which needs "store" and uses "cluster". It opens no SQLite file before one exists
/// or a service has a version.
[[nodiscard]] module_definition rollouts_module();
/// `rollout` and `gate` for <troupe/program.hpp>, in the target troupe::rollouts_commands.
void rollouts_commands(cli::command_table& program);

// For modules that call the versions of a model themselves, as discovery does.
namespace detail {

struct version_query {
  std::string_view pinned = {};
  std::string_view routing_key = {};
  request_id id = {};
  duration time_left{0};
  std::uint8_t mode = 0;  // an index into the modes of the model
  // Not 0 if the answer may come from a cache. Only the first call with this content is evidence.
  std::uint64_t content = 0;
  bool pins_as_guest = false;  // as in `call_attributes`
};

struct call_figures {
  errc code = errc::none;
  bool missed_deadline = false;
  bool is_cached = false;
  std::optional<double> confidence = {};
};

struct version_choice {
  std::string version;
  // It keeps the version loaded. Null stands for the module's own version.
  std::shared_ptr<service_client> client = {};
  std::uint64_t fingerprint = 0;  // of its files, for the keys of caches
  bool is_active = true;
  bool is_evidence = false;  // The call must not be answered from a cache.
  std::function<void(const call_figures&)> finish = {};  // to be called exactly once
  // Sends a copy to the shadow. It is empty if there is none for this call.
  std::function<void(any_value request, any_value response)> shadow = {};
};

using version_chooser = std::function<result<version_choice>(const version_query&)>;

}  // namespace detail
}  // namespace troupe
