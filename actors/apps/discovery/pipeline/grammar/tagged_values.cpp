#include "actors/apps/discovery/pipeline/grammar/tagged_values.hpp"

#include <algorithm>
#include <bitset>
#include <unordered_set>

namespace troupe::grammar {

namespace {

/// Assigns widths to tags by backtracking, and keeps the solution with the fewest tags.
class tag_search {
 public:
  explicit tag_search(scope_list scopes) : scopes_(std::move(scopes)) {
    std::ranges::stable_sort(scopes_, {}, &scope::size);
  }

  std::optional<tagged_values> run() {
    // The list begins no later than where the shortest scope ends. Later begins are tried first, since a
    // constant byte of the header would pass as a tag.
    for (auto begin = std::min(min_size(scopes_), 32U) + 1; begin-- > 0;) {
      current_.begin = begin;
      steps_left_ = 150;
      if (!begins_with_few_tags()) continue;
      extend(0, {begin}, 0);
    }
    return best_;
  }

 private:
  struct walk {
    std::uint32_t end =
        0;  // the offset of the first byte that is no known tag; beyond the scope if it fails
    std::bitset<256> tags = {};
  };

  [[nodiscard]] walk walk_items(const scope& scope, walk out) const {
    while (out.end < scope.size() && current_.widths[scope.bytes[out.end]] > 0) {
      const auto tag = scope.bytes[out.end];
      out.end += out.tags[tag] ? scope.size() + 1 : 1U + current_.widths[tag];
      out.tags.set(tag);
    }
    return out;
  }

  [[nodiscard]] bool begins_with_few_tags() const {
    std::bitset<256> first_tags;
    for (const auto& scope : scopes_)
      if (scope.size() > current_.begin) first_tags.set(scope.bytes[current_.begin]);
    return !first_tags[0] && first_tags.count() > 1 && first_tags.count() <= 6;
  }

  /// Goes on in the scope `first_scope` from where `walked` has come to.
  void extend(std::size_t first_scope, const walk& walked, std::size_t tag_count) {
    for (auto index = first_scope; index < scopes_.size(); ++index) {
      const auto& scope = scopes_[index];
      const auto reached = walk_items(scope, index == first_scope ? walked : walk{current_.begin});
      const auto end = reached.end;
      if (end == scope.size()) continue;
      if (end > scope.size() || scope.bytes[end] == 0 || tag_count + 1 >= best_tag_count_ ||
          --steps_left_ < 0)
        return;
      auto& width = current_.widths[scope.bytes[end]];
      for (width = 1; width <= 5; ++width) extend(index, reached, tag_count + 1);
      width = 0;
      return;
    }
    consider(tag_count);
  }

  void consider(std::size_t tag_count) {
    std::unordered_set<std::bitset<256>> tag_sets;
    std::size_t items = 0;  // of the different sets
    for (const auto& scope : scopes_)
      if (const auto tags = walk_items(scope, {current_.begin}).tags; tag_sets.insert(tags).second)
        items += tags.count();
    if (tag_sets.size() < std::max<std::size_t>(3, tag_count - 1) || items < 2 * tag_count) return;
    best_ = current_;
    best_tag_count_ = tag_count;
  }

  scope_list scopes_;
  tagged_values current_;
  int steps_left_ = 0;
  std::optional<tagged_values> best_;
  std::size_t best_tag_count_ = 11;
};

}  // namespace

std::optional<tagged_values> find_tagged_values(std::span<const scope> scopes) {
  if (scopes.size() < 4 || max_size(scopes) > 80 || distinct_sizes(scopes) < 2) return std::nullopt;
  return tag_search(without_duplicates(scopes)).run();
}

}  // namespace troupe::grammar
