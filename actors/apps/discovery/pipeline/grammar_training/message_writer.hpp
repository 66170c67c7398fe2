#pragma once

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <map>
#include <string>
#include <vector>

#include <troupe/rng.hpp>
#include "actors/apps/discovery/pipeline/grammar_training/labelled_protocol.hpp"

// What the generators of made-up protocols share. A generator first makes the random choices of a
// protocol. They become writers, which then write its messages.

namespace troupe::made_up {

/// Random choices as the designer of a protocol makes them.
class chooser : public rng {
 public:
  using rng::rng;

  template <class Value>
  Value pick(std::initializer_list<Value> values) {
    return values.begin()[below(values.size())];
  }
  template <class Value>
  const Value& pick(const std::vector<Value>& values) {
    return values[below(values.size())];
  }

  /// Takes pairs of a weight and a value.
  template <class Value>
  Value weighted(std::initializer_list<std::pair<double, Value>> choices) {
    double left = 0;
    for (const auto& choice : choices) left += choice.first;
    left *= uniform();
    for (const auto& choice : choices)
      if ((left -= choice.first) < 0) return choice.second;
    return choices.begin()->second;
  }

  /// Returns an index below `count`, the first ones more often (Zipf's law).
  std::size_t zipf(std::size_t count, double exponent);
  /// Returns a number from 1 to `max`, each order of magnitude equally often.
  std::uint32_t small(double max);
  /// Returns a number of about the normal distribution.
  double normal() { return 2 * (uniform() + uniform() + uniform()) - 3; }
  /// Returns numbers of 16 bits that share a few upper bytes, as the addresses of registers and the
  /// codes of commands do.
  std::vector<std::uint32_t> clustered_numbers(std::size_t count);
  std::string bytes(std::size_t count);
  /// Returns a name such as "pump-north12".
  std::string name(std::size_t max_size = 24);
};

/// Returns `count` results of `make`.
template <class Make>
auto several(std::size_t count, Make make) {
  std::vector<decltype(make())> values;
  while (values.size() < count) values.push_back(make());
  return values;
}

/// What one flow or device remembers from message to message.
struct sender {
  std::uint64_t id = 0;
  double seconds = 0;
  std::map<std::uint64_t, double> state = {};  // by a random key of the field
};

/// Writes the bytes of one message and their labels.
struct message_writer {
  chooser& random;
  sender& from;
  byte_order order = byte_order::big;
  bool is_answer = false;
  std::uint64_t record = 0;  // the number of the record that is being written
  std::string bytes = {};
  std::vector<grammar::labelled_field> fields = {};

  void put(std::string_view raw, std::string type);
  /// Returns the index of the field, for `fill`.
  std::size_t number(std::uint64_t value, std::uint32_t width, std::string type);
  void real(double value, std::uint32_t width);
  void fill(std::size_t field_index, std::uint64_t value, byte_order field_order);
  void pad_to(std::size_t size) {
    put(std::string(size - std::min(size, bytes.size()), '\0'), "padding");
  }

  /// Returns the sender's state of a field, which begins as `initial`.
  double& state(std::uint64_t key, double initial) {
    return from.state.try_emplace(key + 2 * record, initial).first->second;
  }
  /// Returns a random number that is always the same for this sender and key.
  [[nodiscard]] std::uint64_t per_sender(std::uint64_t key) const { return rng(key ^ from.id)(); }
};

using writer = std::function<void(message_writer&)>;

[[nodiscard]] writer in_sequence(std::vector<writer> parts);
[[nodiscard]] writer constant_number(std::uint64_t value, std::uint32_t width,
                                     std::string type = "uint");
[[nodiscard]] writer constant_bytes(std::string bytes, std::string type = "bytes");

[[nodiscard]] constexpr byte_order opposite(byte_order order) {
  return order == byte_order::big ? byte_order::little : byte_order::big;
}

/// Returns a number in two's complement.
[[nodiscard]] constexpr std::uint64_t to_unsigned(double value) {
  return static_cast<std::uint64_t>(static_cast<std::int64_t>(value));
}

}  // namespace troupe::made_up
