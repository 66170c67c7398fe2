#pragma once

#include <deque>
#include <functional>

#include "chaos/programs/program.hpp"

namespace troupe::chaos::programs {

struct actor_message {
  enum class kind : std::uint8_t { send, call, timer, notice };

  kind via = kind::send;
  std::string sender = {};
  action step = action::nothing;
  std::uint32_t hops = 0;  // how many more generations of messages may follow
  std::size_t cause = 0;   // of a notice: the message that ends the watched key
};

/// What has become of each message of an `actor_plan`, and the rules about that. It stands outside of the nodes.
class actor_book {
 public:
  /// `violate` gets "RULE: TEXT" for the first violation.
  actor_book(const program& played, actor_plan plan,
             std::function<void(const std::string&)> violate);

  /// Returns the id. One sender issues its messages in the order in which it sends them.
  [[nodiscard]] std::size_t issue(actor_message message);
  [[nodiscard]] const actor_message& message(std::size_t id) const {
    return entries_.at(id).message;
  }
  /// Takes what the sender was told, which may be no error.
  void record_outcome(std::size_t id, const error& problem) { entries_.at(id).rejection = problem; }
  void begin(std::size_t id, const std::string& receiver);
  /// The handler has reached its last step, which may be to fail.
  void finish(std::size_t id, const std::string& receiver);
  /// An actor says how many errands it has done in its life.
  void check_state(const std::string& receiver, std::uint64_t errands);
  /// `counted` are the lost messages in the metrics, or `nullopt` if a node has ended with its own.
  void settle(std::optional<std::uint64_t> counted);
  void violate(const std::string& text);

 private:
  struct entry {
    actor_message message;
    error rejection = {};
    bool has_begun = false;
    bool has_finished = false;
  };

  [[nodiscard]] bool has_option(const char* name) const {
    return plan_.service.options.contains(name);
  }
  [[nodiscard]] bool is_promised(const entry& sent) const;
  [[nodiscard]] std::string name_of(std::size_t id) const;

  const actor_plan plan_;
  const bool has_fault_;
  const bool has_burst_;
  const bool is_calm_;  // The troubles of other services do not count.
  std::function<void(const std::string&)> violate_;
  std::deque<entry> entries_;
  std::map<std::pair<std::string, std::string>, std::size_t>
      latest_;  // ids, by sender and receiver
  std::map<std::string, std::uint64_t> states_;
};

}  // namespace troupe::chaos::programs
