#include "actors/apps/discovery/pipeline/questions/conditional_states.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <bitset>
#include <map>
#include <optional>

namespace troupe::questions {

namespace {

using message_bytes = std::span<const std::uint8_t>;
using messages_by_state = std::vector<std::vector<message_bytes>>;

constexpr std::uint32_t max_selecting_offset = 16;
constexpr std::uint32_t max_compared_bytes = 128;
constexpr std::size_t max_classes = 16;

/// What divides messages into classes.
struct class_selector {
  std::uint32_t offset = 0;
  std::uint8_t mask = 0;  // 0 stands for the size of the message

  /// A message that ends before the byte gets a value that no byte has.
  [[nodiscard]] std::size_t class_of(message_bytes bytes) const {
    if (mask == 0) return bytes.size();
    return offset < bytes.size() ? std::size_t{bytes[offset]} & mask : 256;
  }

  [[nodiscard]] std::string condition(const std::vector<std::size_t>& classes) const {
    const auto values = join(classes, " or ", [&](std::size_t value) {
      return mask == 0 ? std::to_string(value) : "0x" + hex_number(value, 2);
    });
    if (mask == 0) return "the size is " + values;
    return concat({"byte ", std::to_string(offset),
                   mask == 0xff ? "" : " & 0x" + hex_number(mask, 2), " is ", values});
  }
};

struct message_classes {
  class_selector selector;
  std::map<std::size_t, messages_by_state> members = {};
  std::map<std::uint32_t, std::vector<std::size_t>> telling =
      {};  // by offset, the classes that carry a state
  std::size_t explained =
      0;  // bytes that tell the states, times their messages in the smallest state
};

std::size_t min_count(const messages_by_state& states) {
  return std::ranges::min_element(states, {}, &std::vector<message_bytes>::size)->size();
}

/// Returns the byte that all these messages have at an offset, if there is one.
std::optional<std::uint8_t> steady_byte(const std::vector<message_bytes>& messages,
                                        std::uint32_t offset) {
  const auto agrees = [&](message_bytes bytes) {
    return offset < bytes.size() && bytes[offset] == messages.front()[offset];
  };
  if (messages.empty() || !std::ranges::all_of(messages, agrees)) return std::nullopt;
  return messages.front()[offset];
}

class class_search {
 public:
  explicit class_search(messages_by_state states) : states_(std::move(states)) {
    for (std::uint32_t offset = 0; offset < max_compared_bytes; ++offset) add_column(offset);
  }

  [[nodiscard]] message_classes best() const {
    auto best = divide({});
    for (std::uint32_t offset = 0; offset < max_selecting_offset; ++offset)
      for (const std::uint8_t mask :
           std::array<std::uint8_t, 7>{0xff, 0x0f, 0xf0, 0x07, 0x03, 0x01, 0x80})
        if (auto classes = divide({offset, mask}); classes.explained > best.explained)
          best = std::move(classes);
    return best;
  }

 private:
  /// Notes the values that all states have. A byte that is steady in each state needs no classes.
  void add_column(std::uint32_t offset) {
    std::bitset<256> in_all;
    std::bitset<256> in_any;
    in_all.set();
    bool varies = false;
    for (const auto& messages : states_) {
      std::bitset<256> values;
      for (const auto bytes : messages)
        if (offset < bytes.size()) values.set(bytes[offset]);
      in_all &= values;
      in_any |= values;
      varies = varies || (values.any() && !steady_byte(messages, offset));
    }
    if (varies && in_all != in_any) common_values_[offset] = in_all;
  }

  [[nodiscard]] message_classes divide(class_selector selector) const {
    message_classes out{selector};
    std::size_t messages = 0;
    for (std::size_t state = 0; state < states_.size() && !common_values_.empty(); ++state) {
      for (const auto bytes : states_[state]) {
        out.members.try_emplace(selector.class_of(bytes), states_.size())
            .first->second[state]
            .push_back(bytes);
        if (out.members.size() > max_classes) return {};
        ++messages;
      }
    }
    // Where each message is alone in its class and state, all bytes are steady.
    if (out.members.size() < 2 || out.members.size() * states_.size() >= messages) return {};
    for (const auto& [offset, common] : common_values_)
      if (selector.mask == 0 || offset != selector.offset) add_telling_classes(out, offset, common);
    return out;
  }

  static bool is_steady_in_all(const message_classes& classes, std::uint32_t offset) {
    const auto is_steady = [&](const std::vector<message_bytes>& messages) {
      return steady_byte(messages, offset) ||
             std::ranges::all_of(messages,
                                 [&](message_bytes bytes) { return offset >= bytes.size(); });
    };
    return std::ranges::all_of(classes.members, [&](const auto& entry) {
      return std::ranges::all_of(entry.second, is_steady);
    });
  }

  static void add_telling_classes(message_classes& classes, std::uint32_t offset,
                                  const std::bitset<256>& common) {
    // Fewer messages are steady by chance, so the byte must then be steady in the other classes too.
    constexpr std::size_t min_messages_alone = 3;
    for (const auto& [value, states] : classes.members) {
      std::bitset<256> values;
      const bool is_steady = std::ranges::all_of(states, [&](const auto& messages) {
        const auto byte = steady_byte(messages, offset);
        if (byte) values.set(*byte);
        return byte.has_value();
      });
      if (!is_steady || values.count() < 2 || (values & ~common).none()) continue;
      if (min_count(states) < min_messages_alone && !is_steady_in_all(classes, offset)) continue;
      classes.telling[offset].push_back(value);
      classes.explained += min_count(states);
    }
  }

  messages_by_state states_;
  std::map<std::uint32_t, std::bitset<256>>
      common_values_;  // by offset, for the bytes that may tell a state
};

state_difference describe_run(const message_classes& classes, const value_series& messages,
                              std::uint32_t offset, std::uint32_t width) {
  constexpr std::uint32_t max_shown_bytes = 6;
  const auto& carriers = classes.telling.at(offset);
  state_difference out{.field = {.type = messages.field.type,
                                 .offset = offset,
                                 .width = width,
                                 .kind = width == 1 ? field_kind::flags : field_kind::opaque},
                       .can_be_hinted = messages.can_be_hinted,
                       .values = {},
                       .condition = classes.selector.condition(carriers)};
  for (const auto& state : classes.members.at(carriers.front()))
    out.values.push_back(
        to_hex(state.front().subspan(offset, std::min(width, max_shown_bytes)), " ") +
        (width > max_shown_bytes ? " ..." : ""));
  double count = 0;
  for (const auto carrier : carriers)
    count += static_cast<double>(min_count(classes.members.at(carrier)));
  out.score = 0.9 * count / (count + 2);  // a little less than a byte that all messages carry
  return out;
}

}  // namespace

std::vector<state_difference> compare_classes(const joined_captures& captures,
                                              const parsed_traffic& traffic,
                                              const value_series& messages) {
  messages_by_state states(captures.state_count);
  for (const auto& message : messages.occurrences)
    states[captures.state_of[message.message]].push_back(traffic.bytes_of(message));
  if (min_count(states) == 0) return {};
  const auto classes = class_search(std::move(states)).best();
  std::vector<state_difference> differences;
  // Bytes of the same classes form a run. One equal byte does not end it, as in two colours.
  for (auto first = classes.telling.begin(); first != classes.telling.end();) {
    auto end = first->first + 1;
    auto next = std::next(first);
    for (; next != classes.telling.end() && next->first <= end + 1 && next->second == first->second;
         ++next)
      end = next->first + 1;
    differences.push_back(describe_run(classes, messages, first->first, end - first->first));
    first = next;
  }
  return differences;
}

}  // namespace troupe::questions
