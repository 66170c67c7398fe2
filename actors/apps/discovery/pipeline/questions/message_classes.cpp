#include "actors/apps/discovery/pipeline/questions/message_classes.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <map>
#include <numeric>

namespace troupe::questions {

namespace {

constexpr std::uint32_t max_selector_offset = 32;
constexpr std::size_t max_likened_bytes = 64;
constexpr std::size_t no_byte = 256;

/// Counts the first bytes in which two messages differ, without the byte that selects.
int distance(std::span<const std::uint8_t> left, std::span<const std::uint8_t> right,
             const class_clause& selector) {
  const std::size_t shared = std::min({left.size(), right.size(), max_likened_bytes});
  auto count =
      static_cast<int>(std::min(std::max(left.size(), right.size()), max_likened_bytes) - shared);
  for (std::size_t i = 0; i < shared; ++i) count += left[i] != right[i] ? 1 : 0;
  const std::size_t own = selector.offset;
  return selector.mask != 0 && own < shared && left[own] != right[own] ? count - 1 : count;
}

bool is_of_one_state(std::span<const std::uint32_t> members,
                     std::span<const stated_message> messages) {
  return std::ranges::all_of(members, [&](std::uint32_t member) {
    return messages[member].state == messages[members.front()].state;
  });
}

struct division {
  class_clause selector;
  std::map<std::size_t, std::vector<std::uint32_t>> parts = {};  // those that several states have
  double gain = 0;
};

division divide(const message_class& whole, const class_clause& selector,
                std::span<const stated_message> messages) {
  division out{selector};
  for (const std::uint32_t member : whole.members)
    out.parts[selector.value_in(messages[member].bytes)].push_back(member);
  std::erase_if(out.parts,
                [&](const auto& entry) { return is_of_one_state(entry.second, messages); });
  return out;
}

/// Counts the bytes that a message shares with its predecessor only after the division.
double likeness_gain(const message_class& whole, const division& divided,
                     std::span<const stated_message> messages) {
  const class_clause& selector = divided.selector;
  double gain = 0;
  for (const auto& [value, part] : divided.parts)
    for (std::size_t i = 1; i < part.size(); ++i) {
      const std::uint32_t previous = *(std::ranges::lower_bound(whole.members, part[i]) - 1);
      gain += distance(messages[part[i]].bytes, messages[previous].bytes, selector) -
              distance(messages[part[i]].bytes, messages[part[i - 1]].bytes, selector);
    }
  // Of two selectors that do about as well, a whole byte and an early one are the likelier.
  gain *= (selector.mask == 0xff ? 1 : 0.9) / (1 + 0.03 * selector.offset);
  return gain < 1.5 ? 0 : gain;
}

/// Counts the messages of the parts in which a byte differs between states. It is 0 if the byte moves within a state of any part.
std::size_t telling_messages(const division& divided, const class_clause& byte,
                             std::span<const stated_message> messages) {
  std::size_t count = 0;
  for (const auto& [value, part] : divided.parts) {
    bool differs = false;
    for (std::size_t i = 1; i < part.size(); ++i) {
      const stated_message& previous = messages[part[i - 1]];
      if (byte.value_in(previous.bytes) == byte.value_in(messages[part[i]].bytes)) continue;
      if (previous.state == messages[part[i]].state) return 0;
      differs = true;
    }
    count += differs ? part.size() : 0;
  }
  return count;
}

double steadiness_gain(const message_class& whole, const division& divided,
                       std::span<const stated_message> messages) {
  std::size_t members = 0;
  for (const auto& [value, part] : divided.parts) members += part.size();
  // Where each message is alone in its part and state, all bytes are steady.
  if (members <= 2 * divided.parts.size() || 2 * members < whole.members.size()) return 0;
  const std::size_t width =
      std::min(messages[whole.members.front()].bytes.size(), 2 * max_likened_bytes);
  std::size_t gain = 0;
  for (std::uint32_t offset = 0; offset < width; ++offset)
    if (offset != divided.selector.offset)
      gain += telling_messages(divided, {offset, 0xff}, messages);
  return static_cast<double>(gain);
}

division best_division(const message_class& whole, std::span<const stated_message> messages,
                       division_aim aim) {
  const auto gain_of = aim == division_aim::like_messages ? likeness_gain : steadiness_gain;
  division best;
  for (std::uint32_t offset = 0; offset < max_selector_offset; ++offset)
    for (const std::uint8_t mask :
         std::array<std::uint8_t, 7>{0xff, 0x0f, 0xf0, 0x07, 0x03, 0x01, 0x80}) {
      const class_clause selector{offset, mask};
      const auto value = [&](auto member) { return selector.value_in(messages[member].bytes); };
      if (std::ranges::adjacent_find(whole.members, std::not_equal_to{}, value) ==
          whole.members.end())
        continue;
      division next = divide(whole, selector, messages);
      next.gain = gain_of(whole, next, messages);
      if (next.gain > best.gain) best = std::move(next);
    }
  return best;
}

/// Returns clauses for the first bytes that the members share, as far as they exclude other messages.
std::vector<class_clause> clauses_for(std::span<const std::uint32_t> members,
                                      std::span<const stated_message> messages) {
  std::vector<class_clause> clauses;
  std::vector<stated_message> selected(messages.begin(), messages.end());
  for (std::uint32_t offset = 0; offset < max_selector_offset; ++offset) {
    class_clause clause{offset, 0xff};
    clause.values = {clause.value_in(messages[members.front()].bytes)};
    const auto is_other = [&](const stated_message& next) {
      return clause.value_in(next.bytes) != clause.values.front();
    };
    if (std::ranges::none_of(members, [&](auto member) { return is_other(messages[member]); }) &&
        std::erase_if(selected, is_other) > 0)
      clauses.push_back(clause);
  }
  return clauses;
}

}  // namespace

std::size_t class_clause::value_in(std::span<const std::uint8_t> bytes) const {
  if (mask == 0) return bytes.size();
  return offset < bytes.size() ? std::size_t{bytes[offset]} & mask : no_byte;
}

std::string class_clause::text() const {
  const std::string list = join(values, " or ", [&](std::size_t value) {
    if (mask == 0) return std::to_string(value);
    return value == no_byte ? "missing" : "0x" + hex_number(value, 2);
  });
  if (mask == 0) return "the size is " + list;
  return concat({"byte ", std::to_string(offset), mask == 0xff ? "" : " & 0x" + hex_number(mask, 2),
                 " is ", list});
}

std::vector<message_class> classes_by_size(std::span<const stated_message> messages) {
  message_class all{std::vector<std::uint32_t>(messages.size())};
  std::iota(all.members.begin(), all.members.end(), 0U);
  std::vector<message_class> out;
  division sizes = divide(all, {}, messages);
  out.reserve(sizes.parts.size());
  for (auto& [size, members] : sizes.parts) out.push_back({std::move(members), {{0, 0, {size}}}});
  return out;
}

std::vector<message_class> classes_of_twins(std::span<const stated_message> messages) {
  constexpr std::size_t max_singles = 16;
  constexpr int max_distance = 4;  // a value and its checksum
  std::map<std::string_view, message_class> copies;
  for (std::uint32_t index = 0; index < messages.size(); ++index)
    copies[as_text(messages[index].bytes)].members.push_back(index);
  std::vector<message_class> out;
  std::vector<message_class> singles;
  for (auto& [bytes, same] : copies)
    (is_of_one_state(same.members, messages) ? singles : out).push_back(std::move(same));
  if (singles.empty() || singles.size() > std::min(max_singles, out.size() / 4)) return {};
  while (!singles.empty()) {
    const auto bytes = messages[singles.front().members.front()].bytes;
    std::vector<std::uint32_t> members;
    std::erase_if(singles, [&](const message_class& other) {
      const auto other_bytes = messages[other.members.front()].bytes;
      if (other_bytes.size() != bytes.size() || distance(bytes, other_bytes, {}) > max_distance)
        return false;
      std::ranges::copy(other.members, std::back_inserter(members));
      return true;
    });
    std::ranges::sort(members);
    if (!is_of_one_state(members, messages))
      out.push_back({members, clauses_for(members, messages)});
  }
  return out;
}

std::vector<message_class> divide_classes(std::span<const message_class> classes,
                                          std::span<const stated_message> messages,
                                          division_aim aim) {
  std::vector<message_class> out;
  for (const message_class& whole : classes) {
    division best = best_division(whole, messages, aim);
    if (best.gain == 0) {
      out.push_back(whole);
      continue;
    }
    for (auto& [value, members] : best.parts) {
      out.push_back({std::move(members), whole.clauses});
      out.back().clauses.push_back({best.selector.offset, best.selector.mask, {value}});
    }
  }
  return out;
}

}  // namespace troupe::questions
