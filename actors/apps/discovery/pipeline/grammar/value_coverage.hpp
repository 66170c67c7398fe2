#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/discovery/format.hpp>

namespace troupe::grammar {

/// Collects the values of messages by flow, and estimates how likely the next message has a new
/// value.
class value_coverage {
 public:
  /// The values of one message must be added one after the other.
  void add(std::string_view value, std::uint32_t flow, std::uint32_t message);
  /// Does the same for the value of the last call of `add`, without searching it.
  void add_last_value(std::uint32_t flow, std::uint32_t message);

  /// Returns the chance that the next message has a value that was never seen. Messages of one flow
  /// say little about other flows: a session id, for example, is the same in all messages of its
  /// flow. So the estimate has two parts. The next message may begin a new flow; the chance of a
  /// new value is then estimated from the values that occurred in one flow only (A. Chao and L.
  /// Jost, Ecology 93, 2012: coverage of incidence data). Or it continues a known flow; the chance
  /// is then the fraction of messages with a value that no other message has (Good and Turing). If
  /// messages have several values, the first part counts flows with a value of their own instead of
  /// values.
  [[nodiscard]] double chance_of_new() const;

  /// Returns the values with the number of messages that have them, the most frequent first.
  [[nodiscard]] std::vector<known_value> by_frequency() const;

 private:
  /// Messages, as runs of neighbours that belong to one flow.
  struct message_runs {
    /// Returns false if the message is the one that was added last.
    bool add(std::uint32_t flow, std::uint32_t message);
    /// Returns the number of messages of each flow.
    [[nodiscard]] std::vector<std::uint32_t> sizes_of_flows() const;

    struct run {
      std::uint32_t flow = 0;
      std::uint32_t messages = 0;
    };
    std::vector<run> runs;
    std::uint32_t last_message = 0;
    std::size_t count = 0;
  };

  std::map<std::string, std::size_t, std::less<>> index_by_value_;
  std::vector<message_runs> values_;  // the messages of each value
  std::size_t last_index_ = 0;
  message_runs messages_;
  bool has_several_values_ = false;  // whether some message has several values
};

}  // namespace troupe::grammar
