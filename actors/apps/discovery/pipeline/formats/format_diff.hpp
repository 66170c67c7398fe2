#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/discovery/format.hpp>
#include <troupe/ids.hpp>

namespace troupe::formats {

/// One difference between two formats.
struct format_change {
  enum class operation : std::uint8_t { added, removed, moved, retyped, resized, values };

  operation kind = operation::added;
  /// Name of the message type, from the new format if it has the type. Empty if the change is about
  /// how types are selected.
  std::string type;
  /// Name of the element; empty if the change is about the whole type or the selection of types.
  std::string field;
  std::string before;  // describes the old state; empty if added
  std::string after;   // describes the new state; empty if removed

  friend bool operator==(const format_change&, const format_change&) = default;
};

[[nodiscard]] std::string_view to_string(format_change::operation kind) noexcept;

/// Returns the changes from one format to another. The result is empty exactly if their identities
/// are equal.
///
/// Types are matched if the same keyword values select them, otherwise if their names are equal.
/// Elements are aligned by the longest common subsequence of their shapes (kind, width, order,
/// relation). Their names are not compared, because they depend on the position, which changes with
/// the elements before. Of the elements that are not aligned, two at the same position are reported
/// as retyped (other kind) or resized, and one that exists in both formats as moved.
[[nodiscard]] std::vector<format_change> changes_between(const format& before, const format& after);

/// Returns one line, such as "added    request.number_3: number, bytes: 2, big endian".
[[nodiscard]] std::string to_text(const format_change& change);

}  // namespace troupe::formats
