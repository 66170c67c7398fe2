#pragma once

#include <troupe/module/actor_clock.hpp>
#include <troupe/module/external_request.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

#include "chaos/engine/simulator/simulation.hpp"

namespace troupe::chaos {

/// Stands in for an actor and does nothing by itself. A random history decides when it responds and
/// when it ends, so each order of these events is as likely as any other.
class puppet final : public caf::monitorable_actor {
 public:
  using receive_function = std::function<void(caf::mailbox_element_ptr)>;

  puppet(caf::actor_config& config, receive_function receive)
      : caf::monitorable_actor(config), receive_(std::move(receive)) {}

  /// `receive` is called for each message, within the handler of its sender.
  [[nodiscard]] static caf::actor make(caf::actor_system& system, receive_function receive) {
    caf::actor_config config;
    return caf::make_actor<puppet, caf::actor>(system.next_actor_id(), system.node(), &system,
                                               config, std::move(receive));
  }
  static void end(const caf::actor& handle, caf::error reason) {
    dynamic_cast<puppet&>(*caf::actor_cast<caf::abstract_actor*>(handle))
        .cleanup(std::move(reason), nullptr);
  }

  void enqueue(caf::mailbox_element_ptr message, caf::execution_unit*) override {
    receive_(std::move(message));
  }

 private:
  const receive_function receive_;
};

/// Its timers ring at whole milliseconds only. A model that looks at its time limits in each
/// millisecond therefore need not know which timers an actor sets.
class millisecond_clock final : public simulated_clock {
 public:
  [[nodiscard]] time_point at(time_point system_time) const override { return system_time; }
  [[nodiscard]] duration common_delay(duration delay) const override {
    return std::chrono::ceil<std::chrono::milliseconds>(delay);
  }
};

/// What an actor has done in one step of a history, or what its model expects.
class effect_list {
 public:
  /// Only the order of effects on the same subject is compared.
  void add(time_point time, std::string subject, std::string_view text = {}) {
    const auto milliseconds = (time - simulation::origin) / std::chrono::milliseconds(1);
    effects_.emplace_back(std::move(subject),
                          concat({" ", text, " at ", std::to_string(milliseconds), " ms; "}));
  }

  [[nodiscard]] std::string take() {
    std::ranges::stable_sort(effects_, {}, &effect::first);
    std::string out;
    for (const auto& [subject, text] : std::exchange(effects_, {})) out += subject + text;
    return out;
  }

 private:
  using effect = std::pair<std::string, std::string>;
  std::vector<effect> effects_;
};

/// Throws std::runtime_error if they differ.
inline void compare_with_model(std::string_view subject, std::string_view actual,
                               std::string_view expected) {
  if (actual == expected) return;
  throw std::runtime_error(
      concat({subject, ": '", actual, "', and the model says '", expected, "'"}));
}

/// The name of the error code in a response of `send_request`, which is "none" for a success.
[[nodiscard]] inline std::string_view code_in(const caf::type_erased_tuple* response) {
  if (response == nullptr) return "lost";
  return to_string(response->match_elements<caf::error>() ? code_of(response->get_as<caf::error>(0))
                                                          : errc::none);
}

/// Sends a request and returns its response. Throws unless that comes without time passing.
template <class Response, class Request>
[[nodiscard]] Response ask_at_once(simulation& world, const caf::actor& target, Request request) {
  const auto response = std::make_shared<std::optional<Response>>();
  const auto keep = [response](caf::type_erased_tuple* content) {
    if (content && content->match_elements<Response>()) *response = content->get_as<Response>(0);
  };
  send_request(world.system(), target, keep, request);
  world.settle();
  if (!*response) throw std::runtime_error("a report comes at once");
  return **response;
}

}  // namespace troupe::chaos
