#include "actors/apps/discovery/pipeline/encodings/value_tree.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <set>
#include <tuple>
#include <unordered_set>

namespace troupe::encodings {
namespace {

/// Returns a key or name as a part of a path.
std::string path_word(std::string_view word) {
  constexpr std::size_t max_bytes = 64;
  const std::string text =
      concat({clean_text(word.substr(0, max_bytes)), word.size() > max_bytes ? "..." : ""});
  const bool is_plain = !text.empty() && text.find_first_of(".[]= ") == std::string::npos;
  return is_plain ? text : concat({"\"", text, "\""});
}

std::string key_step(const value& child) {
  return concat({".", child.tag ? child.key : path_word(child.key)});
}

const value* member_of(const value& item, const std::string& key) {
  const auto member = std::ranges::find(item.children, key, &value::key);
  return item.kind != value_kind::record || member == item.children.end() ||
                 is_container(member->kind)
             ? nullptr
             : &*member;
}

using lists_by_pattern = std::map<std::string, std::vector<const value*>>;

void collect_lists(const value& source, const std::string& pattern, lists_by_pattern& lists) {
  const bool is_list = source.kind == value_kind::list;
  if (is_list && !source.children.empty()) lists[pattern].push_back(&source);
  for (const value& child : source.children)
    if (is_container(child.kind))
      collect_lists(child, concat({pattern, is_list ? "[]" : key_step(child)}), lists);
}

/// A name is in every item, is unique in each list, and comes again in other lists. A measured number does
/// that too, but it has many more values than a list has items.
bool names_the_items(const value& member, std::span<const value* const> lists) {
  std::set<std::string_view> names;
  std::size_t items = 0;
  std::size_t max_items = 0;
  for (const value* list : lists) {
    std::set<std::string_view> own_names;
    for (const value& item : list->children) {
      const value* name = member_of(item, member.key);
      if (name == nullptr || !own_names.insert(name->text).second) return false;
    }
    items += own_names.size();
    max_items = std::max(max_items, own_names.size());
    names.merge(own_names);
  }
  if (max_items < 2 || names.size() * 2 > items) return false;
  if (member.kind == value_kind::text) return true;
  return (member.kind == value_kind::integer || member.kind == value_kind::varint) &&
         names.size() * 4 <= items && names.size() <= 2 * max_items;
}

value_kind more_general(value_kind known, value_kind other) {
  if (known == other || other == value_kind::null || is_container(known)) return known;
  if (known == value_kind::null) return other;
  if (is_number(known) && is_number(other)) return std::max(known, other);
  return std::max({known, other, value_kind::text});
}

/// `name` is the member that tells the items of the list apart, or null.
std::string item_step(std::uint32_t position, const value* name) {
  if (name == nullptr) return concat({"[", std::to_string(position), "]"});
  return concat({"[", path_word(name->key), "=", path_word(name->text), "]"});
}

/// A number in decimal, of any size and precision. A double would merge 64-bit numbers, and lose those beyond 1e308.
struct exact_decimal {
  int sign = 0;
  std::int64_t exponent = 0;  // The magnitude is 0.digits * 10^exponent.
  std::string digits = {};    // without zeros at either end

  friend bool operator<(const exact_decimal& a, const exact_decimal& b) {
    if (a.sign != b.sign) return a.sign < b.sign;
    const auto magnitude = [](const exact_decimal& number) {
      return std::tie(number.exponent, number.digits);
    };
    return a.sign > 0 ? magnitude(a) < magnitude(b) : magnitude(b) < magnitude(a);
  }
};

/// Returns `nullopt` for "null", "nan" and "inf".
std::optional<exact_decimal> exact_decimal_of(std::string_view text) {
  const int sign = text.starts_with('-') ? -1 : 1;
  if (sign < 0) text.remove_prefix(1);
  std::string digits(text.substr(0, text.find_first_of("eE")));
  std::string_view power = digits.size() < text.size() ? text.substr(digits.size() + 1) : "0";
  power.remove_prefix(power.starts_with('+') ? 1 : 0);
  const std::optional<int> exponent = parse_number<int>(power);
  const std::size_t point = std::min(digits.find('.'), digits.size());
  digits.erase(point, 1);
  if (!exponent || digits.empty() || digits.find_first_not_of("0123456789") != std::string::npos)
    return std::nullopt;
  const std::size_t first = digits.find_first_not_of('0');
  if (first == std::string::npos) return exact_decimal{};
  return exact_decimal{
      .sign = sign,
      .exponent = *exponent + static_cast<std::int64_t>(point) - static_cast<std::int64_t>(first),
      .digits = digits.substr(first, digits.find_last_not_of('0') + 1 - first)};
}

}  // namespace

value_tree::value_tree(std::span<const value> sample) {
  constexpr std::size_t max_tried_members = 4;
  lists_by_pattern lists;
  for (const value& root : sample) collect_lists(root, "", lists);
  for (const auto& entry : lists) {
    const std::span all_members = entry.second.front()->children.front().children;
    const auto members = all_members.first(std::min(all_members.size(), max_tried_members));
    const auto name = std::ranges::find_if(
        members, [&](const value& member) { return names_the_items(member, entry.second); });
    if (name != members.end()) name_keys_[entry.first] = name->key;
  }
}

void value_tree::add(const value& root, std::uint32_t message, std::uint32_t offset) {
  nodes_.front().kind = root.kind;
  add_at(0, root, "", {.message = message, .offset = offset});
}

void value_tree::add_at(std::uint32_t index, const value& source, const std::string& pattern,
                        const tree_node::occurrence& origin) {
  if (++occurrence_count_ > limit::tree_occurrences) {
    is_cut_ = true;
    return;
  }
  nodes_[index].kind = more_general(nodes_[index].kind, source.kind);
  if (source.unapplied_tag) nodes_[index].unapplied_tag = source.unapplied_tag;
  nodes_[index].occurrences.push_back({.message = origin.message,
                                       .offset = origin.offset + source.offset,
                                       .size = source.size,
                                       .text = source.text});
  const bool is_list = source.kind == value_kind::list;
  const auto name_key = is_list ? name_keys_.find(pattern) : name_keys_.end();
  for (std::uint32_t position = 0; position < source.children.size(); ++position) {
    const value& child = source.children[position];
    const value* name = name_key == name_keys_.end() ? nullptr : member_of(child, name_key->second);
    const std::string step = is_list ? item_step(position, name) : key_step(child);
    const auto child_index = child_of(index, step, child);
    if (!child_index) continue;
    if (is_list && name == nullptr) nodes_[*child_index].position = position;
    add_at(*child_index, child, concat({pattern, is_list ? "[]" : step}), origin);
  }
}

std::optional<std::uint32_t> value_tree::child_of(std::uint32_t parent, const std::string& step,
                                                  const value& source) {
  std::tuple key{parent, step, is_container(source.kind)};
  if (const auto known = index_of_.find(key); known != index_of_.end()) return known->second;
  if (nodes_.size() == limit::tree_nodes) {
    is_cut_ = true;
    return std::nullopt;
  }
  const auto index = static_cast<std::uint32_t>(nodes_.size());
  const std::string path = nodes_[parent].path + step;
  nodes_.push_back({.path = path.substr(path.starts_with('.') ? 1 : 0),
                    .kind = source.kind,
                    .parent = parent,
                    .tag = source.tag});
  std::vector<std::uint32_t>& siblings = nodes_[parent].children;
  const auto is_later = [&](std::uint32_t other) {
    return source.tag && nodes_[other].tag > source.tag;
  };
  siblings.insert(std::ranges::find_if(siblings, is_later), index);
  index_of_.emplace(std::move(key), index);
  return index;
}

std::vector<const tree_node*> value_tree::leaves() const {
  std::vector<const tree_node*> found;
  for (std::vector<std::uint32_t> pending{0}; !pending.empty();) {
    const tree_node& node = nodes_[pending.back()];
    pending.pop_back();
    pending.insert(pending.end(), node.children.rbegin(), node.children.rend());
    if (!is_container(node.kind) && !node.occurrences.empty()) found.push_back(&node);
  }
  return found;
}

std::size_t value_tree::absences_of(const tree_node& node) const {
  const std::size_t around = nodes_[node.parent].occurrences.size();
  return around - std::min(around, node.occurrences.size());
}

value_summary summary_of(const tree_node& leaf) {
  constexpr std::size_t max_examples = 4;
  value_summary summary;
  std::unordered_set<std::string_view> seen;
  std::map<exact_decimal, std::string_view> numbers;
  for (const tree_node::occurrence& entry : leaf.occurrences) {
    if (!seen.insert(entry.text).second) continue;
    if (summary.examples.size() < max_examples) summary.examples.emplace_back(entry.text);
    const auto number = is_number(leaf.kind) ? exact_decimal_of(entry.text) : std::nullopt;
    if (number) numbers.emplace(*number, entry.text);
  }
  summary.distinct = seen.size();
  if (numbers.empty()) return summary;
  summary.minimum = numbers.begin()->second;
  summary.maximum = numbers.rbegin()->second;
  return summary;
}

}  // namespace troupe::encodings
