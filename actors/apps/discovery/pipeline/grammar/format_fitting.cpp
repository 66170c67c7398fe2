#include "actors/apps/discovery/pipeline/grammar/format_fitting.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <bitset>
#include <cmath>

#include "actors/apps/discovery/pipeline/grammar/features.hpp"
#include "actors/apps/discovery/pipeline/grammar/scopes.hpp"
#include "actors/apps/discovery/pipeline/parser/checksums.hpp"
#include "actors/apps/discovery/pipeline/parser/for_each_leaf.hpp"
#include "actors/apps/discovery/pipeline/parser/parser.hpp"
#include "actors/apps/discovery/pipeline/statistics/unseen.hpp"

namespace troupe::grammar {

namespace {

bool lists_all_values(const field& leaf) {
  return !leaf.values.empty() &&
         (leaf.kind == field_kind::constant || leaf.kind == field_kind::enumeration);
}

/// Returns the probability of an unlisted value once some have been added: it is at least what their counts say.
double unlisted_after(const value_counts& added, std::uint64_t messages,
                      std::optional<double> before) {
  const auto seen_once =
      std::ranges::count(added, std::uint64_t{1}, &value_counts::value_type::second);
  return std::clamp(statistics::chance_of_unseen(static_cast<std::uint64_t>(seen_once), messages),
                    before.value_or(0), 1.0);
}

/// Tells damage from a rule that the format lacks, such as a pseudo-header that only some flows have, or
/// another treatment of an odd last byte.
class checksum_failures {
 public:
  void add(const message& checked, bool holds) {
    ++by_flow_[checked.flow][holds ? 1 : 0];
    ++by_parity_[checked.size % 2][holds ? 1 : 0];
  }

  /// Returns the fraction of the messages that fail, if flows or sizes explain them.
  [[nodiscard]] std::optional<double> systematic_fraction() const {
    const auto [even, odd] = by_parity_;
    const auto failures = even[0] + odd[0];
    const auto total = failures + even[1] + odd[1];
    if (failures < 3) return std::nullopt;
    std::uint64_t in_failing_flows = 0;
    for (const auto& [flow, counts] : by_flow_) in_failing_flows += counts[1] == 0 ? counts[0] : 0;
    const bool follows_flow = 10 * failures >= total && 5 * in_failing_flows >= 4 * failures;
    const bool follows_size =
        even[0] == 0 && odd[0] > odd[1] &&
        std::pow(fraction(odd[0] + odd[1], total), static_cast<double>(failures)) < 0.05;
    return follows_flow || follows_size ? std::optional<double>(fraction(failures, total))
                                        : std::nullopt;
  }

 private:
  using wrong_and_right = std::array<std::uint64_t, 2>;
  std::map<std::uint32_t, wrong_and_right> by_flow_;
  std::array<wrong_and_right, 2> by_parity_{};
};

class format_fitter {
 public:
  format_fitter(format& inferred, const traffic_group& group)
      : format_(inferred),
        group_(group),
        known_tags_(inferred.types.size()),
        new_tags_(inferred.types.size()) {
    for (std::size_t type = 0; type < inferred.types.size(); ++type) {
      const auto& elements = inferred.types[type].elements;
      parser::for_each_leaf<field>(elements, [&](const field& leaf) {
        has_sums_ = has_sums_ || leaf.sums;
        has_values_ = has_values_ || leaf.minimum || lists_all_values(leaf);
      });
      parser::for_each_leaf<ber_tree>(elements, [&](const ber_tree& tree) {
        for (const auto& tag : tree.tags) known_tags_[type].set(as_bytes(tag.bytes)[0]);
        has_values_ = true;
      });
    }
  }

  void run(const std::stop_token& stop) {
    if (!has_sums_ && !has_values_) return;
    const auto reader = parser::message_parser::borrowing(format_);
    for (const auto& message : group_.messages) {
      if (stop.stop_requested()) break;
      reader.parse_into(tree_, group_.payload(message), message.dir);
      if ((has_sums_ && !check_sums(message)) || tree_.error) continue;
      for (const auto& leaf : tree_.leaves) observe(leaf);
    }
    for (std::size_t type = 0; type < format_.types.size(); ++type) {
      auto& fitted = format_.types[type];
      parser::for_each_leaf<field>(fitted.elements,
                                   [&](field& leaf) { update(leaf, fitted.seen); });
      if (new_tags_[type].empty()) continue;
      parser::for_each_leaf<ber_tree>(fitted.elements, [&](ber_tree& tree) {
        add_values(tree.tags, new_tags_[type]);
        tree.unlisted = unlisted_after(new_tags_[type], fitted.seen, tree.unlisted);
      });
    }
  }

 private:
  /// What the messages showed of a field beyond its description.
  struct observations {
    value_counts values;
    std::optional<std::uint64_t> minimum;
    std::optional<std::uint64_t> maximum;
    std::size_t right = 0;             // checksums
    std::vector<std::uint64_t> wrong;  // lines or packets
  };

  bool check_sums(const message& checked) {
    bool all_hold = true;
    for (const auto& leaf : tree_.leaves) {
      if (leaf.source == nullptr || !leaf.source->sums) continue;
      const bool holds = parser::checksum_holds(*leaf.source->sums, tree_.bytes, leaf.offset,
                                                leaf.size, leaf.order);
      failures_.add(checked, holds);
      auto& observed = observed_[leaf.source];
      if (holds) {
        ++observed.right;
      } else {
        observed.wrong.push_back(checked.source);
      }
      all_hold = all_hold && holds;
    }
    return all_hold;
  }

  void observe(const parser::parse_tree::leaf& leaf) {
    const auto bytes = tree_.bytes.subspan(leaf.offset, leaf.size);
    const auto* known = leaf.source;
    if (known == nullptr) {
      if (leaf.kind == field_kind::enumeration && !known_tags_[tree_.type.type][bytes[0]])
        ++new_tags_[tree_.type.type][std::string(as_text(bytes))];
      return;
    }
    if (lists_all_values(*known) && std::ranges::find(known->values, as_text(bytes),
                                                      &known_value::bytes) == known->values.end())
      if (auto& values = observed_[known].values; values.size() <= max_enumeration_values)
        ++values[std::string(as_text(bytes))];
    if (!known->minimum || !known->maximum || bytes.size() > 8) return;
    const auto number = parser::read_number(bytes, known->order);
    if (number >= *known->minimum && number <= *known->maximum) return;
    auto& observed = observed_[known];
    observed.minimum = std::min(observed.minimum.value_or(*known->minimum), number);
    observed.maximum = std::max(observed.maximum.value_or(*known->maximum), number);
  }

  void update(field& leaf, std::uint64_t messages) const {
    const auto found = observed_.find(&leaf);
    if (found == observed_.end()) return;
    const auto& observed = found->second;
    if (leaf.sums) describe_checks(leaf, observed);
    if (observed.minimum)
      std::tie(leaf.minimum, leaf.maximum) = std::tie(observed.minimum, observed.maximum);
    if (observed.values.empty()) return;
    add_values(leaf, observed.values, "outside of the sample");
    leaf.unlisted = leaf.values.empty()
                        ? std::nullopt
                        : std::optional(unlisted_after(observed.values, messages, leaf.unlisted));
  }

  void describe_checks(field& leaf, const observations& observed) const {
    constexpr std::size_t max_named = 10;
    const auto& wrong = observed.wrong;
    auto text = concat(
        {"right in ", ratio_text(observed.right, observed.right + wrong.size()), " messages"});
    if (!wrong.empty() && wrong.back() > 0)
      text += concat({", wrong in ", group_.l4 == transport::none ? "line " : "packet ",
                      join(std::span(wrong).first(std::min(wrong.size(), max_named)), ", ",
                           [](auto origin) { return std::to_string(origin); }),
                      wrong.size() > max_named ? " and others" : ""});
    leaf.evidence.insert(leaf.evidence.begin(), std::move(text));
    leaf.unlisted = failures_.systematic_fraction();
    if (leaf.unlisted)
      leaf.evidence.emplace_back("some flows or sizes of messages compute it differently");
  }

  format& format_;
  const traffic_group& group_;
  bool has_sums_ = false;
  bool has_values_ = false;
  std::vector<std::bitset<256>> known_tags_;  // by type, like the next one
  std::vector<value_counts> new_tags_;
  std::map<const field*, observations> observed_;
  checksum_failures failures_;
  parser::parse_tree tree_;
};

}  // namespace

void add_values(std::vector<known_value>& values, const value_counts& added) {
  for (const auto& [bytes, seen] : added) {
    const auto known = std::ranges::find(values, bytes, &known_value::bytes);
    if (known == values.end())
      values.push_back({bytes, seen});
    else
      known->seen += seen;
  }
  std::ranges::sort(values, [](const known_value& left, const known_value& right) {
    return left.seen != right.seen ? left.seen > right.seen : left.bytes < right.bytes;
  });
}

void add_values(field& leaf, const value_counts& added, std::string_view occasion) {
  add_values(leaf.values, added);
  if (leaf.values.size() > max_enumeration_values) {
    const bool is_small = leaf.size.kind == size_rule::method::fixed && leaf.size.bytes <= 8;
    leaf.kind = is_small ? field_kind::number : field_kind::opaque;
    leaf.values.clear();
    leaf.evidence.push_back(
        concat({"more than ", std::to_string(max_enumeration_values), " values ", occasion}));
  } else if (leaf.kind == field_kind::constant && leaf.values.size() > 1) {
    leaf.kind = field_kind::enumeration;
    leaf.evidence.push_back(concat({"other values ", occasion}));
  }
}

void fit_to_messages(format& inferred, const traffic_group& group, const std::stop_token& stop) {
  format_fitter(inferred, group).run(stop);
}

}  // namespace troupe::grammar
