#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::detection {

/// The members of an object of JSON as texts, without the objects within it. The items of an array have a line
/// end between them.
struct json_object {
  struct member {
    std::string key;
    std::string text;
    std::uint32_t line;
    bool is_cut = false;
  };

  /// Returns null if it has no such member.
  [[nodiscard]] const member* find(std::string_view key) const {
    const auto found = std::ranges::find(members, key, &member::key);
    return found == members.end() ? nullptr : &*found;
  }

  /// Returns an empty text if it has no such member.
  [[nodiscard]] std::string_view operator[](std::string_view key) const {
    const member* found = find(key);
    return found == nullptr ? std::string_view() : found->text;
  }

  std::vector<member> members = {};
  std::uint32_t line = 0;  // on which it begins
};

}  // namespace troupe::detection
