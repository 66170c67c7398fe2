#pragma once

#include <troupe/interface.hpp>
#include <troupe/module/caf.hpp>

#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "chaos/engine/base/seeded_rng.hpp"
#include "chaos/engine/system/system_under_test.hpp"

namespace troupe::chaos {

/// What a fault can use while it acts. Each fault of a run has its own.
class fault_context : public interface {
 public:
  /// The random numbers that all faults of a run share.
  [[nodiscard]] virtual seeded_rng& rng() noexcept = 0;
  [[nodiscard]] virtual system_under_test& system() noexcept = 0;

  /// Also for targets that did not exist when the fault began.
  [[nodiscard]] virtual bool may_affect(const fault_target& target) const = 0;
  /// Must be called whenever the fault has an effect on `target`.
  virtual void fire(const fault_target& target) = 0;
  /// Calls `action` later, unless the fault has been switched off by then.
  virtual void call_after(duration delay, std::function<void()> action) = 0;
  /// Keeps a message until the fault is switched off. Then calls `deliver`.
  virtual void hold(std::function<void()> deliver) = 0;
};

/// Changes a message or replaces it. Returns null to drop it.
using message_change = std::function<caf::mailbox_element_ptr(caf::mailbox_element_ptr)>;
using message_changes = std::vector<message_change>;  // applied in order

/// One message on its way to an actor or over a link, with what the faults decide about it. Faults
/// decide in the order of the scenario, and each sees the decisions before its own.
struct message_delivery {
  message_delivery(const fault_target& receiving_target, const caf::mailbox_element& element)
      : target(receiving_target), message(element) {}

  const fault_target& target;
  const caf::mailbox_element& message;
  bool lost = false;
  fault_context* holder = nullptr;  // keeps the message until it is switched off
  bool kills_receiver = false;      // as if its handler had thrown an exception
  duration delay{0};
  duration response_delay{0};  // only for requests
  std::uint32_t copies = 1;
  message_changes changes;
  message_changes response_changes;
};

/// What a node calls outside of its cluster.
enum class dependency : std::uint8_t { store, server };

/// One call to a dependency, with what the faults decide about it.
struct outside_call {
  dependency callee = dependency::store;
  fault_target node;
  std::optional<duration> delay = duration{0};  // `nullopt` if it gets no response
};

/// One request that a client is about to send, with what the faults decide about it.
struct planned_request {
  fault_target node;
  duration deadline{0};
  double rate_factor = 1;     // The client's next request follows so many times as soon.
  bool is_impatient = false;  // Its deadline was shortened.
  bool is_poisoned = false;   // It gets a trace id with `detail::poisoned_trace`.
};

/// The unit of a parameter, which also defines how a scenario writes its value.
enum class parameter_unit : std::uint8_t { time, fraction, number, bytes, word };

struct parameter {
  std::string_view name;
  parameter_unit unit = parameter_unit::number;
  double default_value = 0;
  double min = 0;
  double max = 0;
  std::string_view meaning;
  std::vector<std::string_view> words = {};  // the choices; the first is the default
  bool is_drawn = true;  // by the swarm; otherwise only a scenario changes the default
};

/// The parameters of a fault or a load as set by a scenario. Numbers are in base units: seconds,
/// fractions, bytes.
class fault_settings {
 public:
  std::map<std::string, double, std::less<>> numbers;
  std::map<std::string, std::string, std::less<>> words;

  void set_default(const parameter& field) {
    if (field.unit == parameter_unit::word) {
      words[std::string(field.name)] = field.words.front();
    } else {
      numbers[std::string(field.name)] = field.default_value;
    }
  }
  [[nodiscard]] double number(std::string_view name) const { return numbers.find(name)->second; }
  [[nodiscard]] duration time(std::string_view name) const {
    return duration{static_cast<duration::rep>(number(name) * 1e9)};
  }
  [[nodiscard]] const std::string& word(std::string_view name) const {
    return words.find(name)->second;
  }
};

/// One fault of a scenario. Each kind of fault has its own file, which defines what the fault does
/// to a message or an actor. The scenario defines when and to which targets.
class fault : public interface {
 public:
  /// Called when the fault is switched on. `targets` are the existing actors or links that it may
  /// affect.
  virtual void begin(fault_context&, std::span<const fault_target> /*targets*/) {}
  /// Called when the fault is switched off. Undoes its changes.
  virtual void end(fault_context&) {}

  /// Called for each message to one of its targets.
  virtual void on_message(message_delivery&, fault_context&) {}
  /// Whether the calls of its targets must travel as messages while it is on, see `detail::fault_seam`.
  [[nodiscard]] virtual bool needs_messages() const { return true; }
  /// Called for each call of any node to a dependency.
  virtual void on_call(outside_call&, fault_context&) {}
  /// Called for each request of any client.
  virtual void on_request(planned_request&, fault_context&) {}
  /// Called when one of its targets computes for `cost`. Returns how long the computation really
  /// takes.
  virtual duration stretch(const fault_target&, duration cost, fault_context&) { return cost; }
  /// Called when one of its targets has been spawned. Returns true if this start shall fail.
  virtual bool fails_start(const fault_target&, fault_context&) { return false; }
};

/// What the faults of a family affect.
enum class fault_scope : std::uint8_t { messages, links, workers, actors, nodes };

/// Where a fault can be injected for real, besides in a simulation.
enum class live_mode : std::uint8_t { unsupported, own_process, child_process, both };

/// One kind of fault as data. `explain` prints it, `validate` checks scenarios against it, and the
/// swarm generates random faults from it.
struct fault_family {
  std::string_view name;
  std::string_view about;
  fault_scope scope = fault_scope::messages;
  std::vector<parameter> parameters;
  std::function<std::unique_ptr<fault>(const fault_settings&)> make;
  live_mode live = live_mode::unsupported;
  bool is_drawn = true;  // by the swarm; otherwise only a scenario names it
};

/// All families, sorted by name.
[[nodiscard]] std::span<const fault_family> fault_families();

/// Returns null if there is no family with this name.
[[nodiscard]] const fault_family* find_family(std::string_view name);

/// Whether faults with this scope can affect this target.
[[nodiscard]] bool reaches(fault_scope scope, const fault_target& target) noexcept;

}  // namespace troupe::chaos
