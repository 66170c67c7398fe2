#include "actors/apps/packets/leftovers.hpp"

#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <algorithm>
#include <tuple>

namespace troupe::ingest {

left_part* leftovers::find(std::string_view kind, std::string_view name) {
  const auto [begin, end] = indices_.equal_range(std::hash<std::string_view>()(name));
  for (auto entry = begin; entry != end; ++entry)
    if (left_part& part = parts_[entry->second]; part.name == name && part.kind == kind)
      return &part;
  return nullptr;
}

left_part& leftovers::add(std::string_view kind, std::string_view name, std::string_view value,
                          std::uint64_t line) {
  constexpr std::size_t max_name_bytes = 128;
  constexpr std::size_t max_value_bytes = 64;
  name = name.substr(0, max_name_bytes);
  left_part* part = find(kind, name);
  if (part == nullptr && parts_.size() >= max_names_) part = find(kind, name = {});
  if (part == nullptr) {
    indices_.emplace(std::hash<std::string_view>()(name), parts_.size());
    part = &parts_.emplace_back(left_part{.kind = kind, .name = std::string(name)});
  }
  ++part->count;
  if (part->has_more_values) return *part;
  const std::size_t hash = std::hash<std::string_view>()(value);
  if (const auto known = std::ranges::find(part->values, hash, &left_part::value::hash);
      known != part->values.end()) {
    ++known->count;
  } else if (part->values.size() == left_part::max_values) {
    part->has_more_values = true;
  } else {
    part->values.push_back({.text = std::string(value.substr(0, max_value_bytes)),
                            .hash = hash,
                            .first_line = line,
                            .count = 1});
  }
  return *part;
}

std::string leftovers::describe(std::string_view kind, std::uint64_t entries) const {
  return describe_parts(select(kind, [&](const left_part& part) { return part.varies(entries); }));
}

std::string describe_parts(std::vector<const left_part*> parts) {
  constexpr std::size_t max_named = 16;
  if (parts.empty()) return {};
  std::ranges::sort(parts, [](const left_part* left, const left_part* right) {
    return std::tie(right->count, left->name) < std::tie(left->count, right->name);
  });
  const std::size_t unnamed = parts.size() - std::min(parts.size(), max_named);
  // The rarest are the easiest to overlook, so those in the middle give way.
  const auto middle = parts.begin() + std::min<std::ptrdiff_t>(std::ssize(parts), max_named / 2);
  parts.erase(middle, middle + static_cast<std::ptrdiff_t>(unnamed));
  const auto describe = [](const left_part* part) {
    return concat({part->name.empty() ? "others" : tables::quoted_cell(part->name), " (line ",
                   std::to_string(part->first_line()), ", ", std::to_string(part->count), " x)"});
  };
  return concat({parts.front()->kind, ": ", join(parts, ", ", describe),
                 unnamed == 0 ? "" : concat({" and ", std::to_string(unnamed), " more"})});
}

}  // namespace troupe::ingest
