#include "actors/apps/discovery/pipeline/formats/refine.hpp"

#include <algorithm>
#include <map>
#include <memory>
#include <numeric>
#include <set>
#include <utility>
#include <variant>

#include "actors/apps/discovery/pipeline/formats/format_identity.hpp"
#include "actors/apps/discovery/pipeline/formats/merge_ends.hpp"
#include "actors/apps/discovery/pipeline/grammar/format_fitting.hpp"
#include "actors/apps/discovery/pipeline/grammar/grammar.hpp"
#include "actors/apps/discovery/pipeline/grammar/message_ends_counter.hpp"
#include "actors/apps/discovery/pipeline/grammar/message_types.hpp"
#include "actors/apps/discovery/pipeline/grammar/wire_encodings.hpp"
#include "actors/apps/discovery/pipeline/parser/for_each_leaf.hpp"
#include "actors/apps/discovery/pipeline/parser/numbers.hpp"
#include "actors/apps/discovery/pipeline/parser/parser.hpp"
#include "actors/apps/discovery/pipeline/statistics/unseen.hpp"

namespace troupe::formats {

namespace {

constexpr std::size_t max_types = 512;

/// The values that the new messages have in one field.
struct observed_values {
  std::map<std::string, std::uint64_t> values;  // of constants and enumerations
  std::optional<std::uint64_t> minimum;
  std::optional<std::uint64_t> maximum;
};

/// Returns the messages with these indices, with all flows of the group.
traffic_group part_of(const traffic_group& group,
                      const std::vector<std::uint32_t>& message_indices) {
  traffic_group part;
  part.name = group.name;
  part.l4 = group.l4;
  part.frames = group.frames;
  part.flows = group.flows;
  for (const auto index : message_indices) {
    auto message = group.messages[index];
    const auto bytes = group.payload(message);
    message.offset = static_cast<std::uint32_t>(part.bytes.size());
    part.bytes.insert(part.bytes.end(), bytes.begin(), bytes.end());
    part.messages.push_back(message);
  }
  part.messages_seen = part.messages.size();
  part.bytes_seen = part.bytes.size();
  return part;
}

bool has_value_list(const field& f) {
  return f.kind == field_kind::constant || f.kind == field_kind::enumeration;
}

void add_tags(ber_tree& tree, const std::map<std::string, std::uint64_t>& new_counts) {
  if (new_counts.empty()) return;
  grammar::add_values(tree.tags, new_counts);
  const auto seen_once = std::ranges::count(tree.tags, std::uint64_t{1}, &known_value::seen);
  // Nearly every message has the most frequent tag, so its count stands for the number of messages.
  tree.unlisted = std::min(1.0, statistics::chance_of_unseen(static_cast<std::uint64_t>(seen_once),
                                                             tree.tags.front().seen));
}

/// Resets the probability of unlisted values, because it does not hold any longer. The counts of
/// the values replace it.
void add_observed(field& f, const observed_values& observed) {
  if (!f.sums) f.unlisted.reset();
  if (has_value_list(f)) grammar::add_values(f, observed.values, "since refined");
  // The words name the range of the old messages.
  if (f.minimum && (observed.minimum < f.minimum || observed.maximum > f.maximum))
    f.meaning.clear();
  if (observed.minimum && f.minimum) f.minimum = std::min(*f.minimum, *observed.minimum);
  if (observed.maximum && f.maximum) f.maximum = std::max(*f.maximum, *observed.maximum);
}

class refiner {
 public:
  refiner(const format& stored, const traffic_group& group, const work_context& work,
          const grammar::grammar_model& model)
      : stored_(stored), group_(group), work_(work), model_(model) {
    out_.updated = stored;
  }

  refinement run() {
    const auto identity_before = identity_of(out_.updated);
    misfits_.resize(out_.updated.types.size());
    tags_.resize(out_.updated.types.size());
    fitting_.resize(out_.updated.types.size());
    parse_messages();
    for (std::size_t i = 0; i < out_.updated.types.size(); ++i) {
      auto& elements = out_.updated.types[i].elements;
      parser::for_each_leaf<field>(elements, [&](field& f) {
        if (const auto observed = observed_.find(&f); observed != observed_.end())
          add_observed(f, observed->second);
      });
      parser::for_each_leaf<ber_tree>(elements, [&](ber_tree& b) { add_tags(b, tags_[i]); });
    }
    replace_bodies();
    add_types();
    count_messages();
    if (identity_of(out_.updated) != identity_before) ++out_.updated.version;
    out_.updated.cut_short = out_.updated.cut_short || work_.stop.stop_requested();
    return std::move(out_);
  }

 private:
  void parse_messages() {
    const auto format_parser = parser::message_parser::borrowing(out_.updated);
    parser::parse_tree tree;
    for (std::uint32_t i = 0; i < group_.messages.size(); ++i) {
      if (work_.stop.stop_requested()) break;
      const auto bytes = group_.payload(group_.messages[i]);
      format_parser.parse_into(tree, bytes, group_.messages[i].dir);
      type_of_.push_back(tree.type.type);
      if (!tree.type.known) {
        newcomers_.push_back(i);
        ++out_.not_fitting;
      } else if (tree.error) {
        misfits_[tree.type.type].push_back(i);
        ++out_.not_fitting;
      } else {
        ++fitting_[tree.type.type];
        ++out_.fitting;
        observe(tree, bytes);
      }
    }
  }

  void observe(const parser::parse_tree& tree, std::span<const std::uint8_t> bytes) {
    std::set<std::string> tags;  // of BER trees, whose leaves have no field in the format
    for (const auto& leaf : tree.leaves) {
      const auto* f = leaf.source;
      if (f == nullptr && leaf.kind == field_kind::enumeration)
        tags.emplace(1, static_cast<char>(bytes[leaf.offset]));
      if (f == nullptr) continue;
      const auto part = bytes.subspan(leaf.offset, leaf.size);
      auto& observed = observed_[f];
      if (has_value_list(*f) && observed.values.size() <= grammar::max_enumeration_values)
        ++observed.values[std::string(part.begin(), part.end())];
      if (!f->minimum || part.size() > 8) continue;
      const auto value = parser::read_number(part, f->order);
      observed.minimum = std::min(observed.minimum.value_or(value), value);
      observed.maximum = std::max(observed.maximum.value_or(value), value);
    }
    for (const auto& tag : tags) ++tags_[tree.type.type][tag];
  }

  [[nodiscard]] message_type infer_type(const std::vector<std::uint32_t>& message_indices) const {
    const auto part = part_of(group_, message_indices);
    return grammar::infer_single_type(part, work_, model_, stored_);
  }

  void replace_bodies() {
    for (std::size_t i = 0; i < misfits_.size(); ++i) {
      auto& type = out_.updated.types[i];
      const auto& misfits = misfits_[i];
      if (misfits.empty()) continue;
      auto counts = std::to_string(misfits.size()) + " new messages do not fit, " +
                    std::to_string(fitting_[i]) + " do, after " + std::to_string(type.seen);
      if (misfits.size() > type.seen + fitting_[i]) {
        auto inferred = infer_type(misfits);
        type.elements = std::move(inferred.elements);
        type.confidence = inferred.confidence;
        type.evidence = std::move(inferred.evidence);
        type.evidence.push_back("inferred again: " + counts);
        counts += "; inferred again from these";
      }
      out_.remarks.push_back(type.name + ": " + counts);
    }
  }

  void add_types() {
    const auto part = part_of(group_, newcomers_);
    const auto typed =
        grammar::assign_types(part, out_.updated.type_selector.keywords,
                              grammar::last_keyword_filter_of(out_.updated.type_selector));
    std::vector<std::vector<std::uint32_t>> indices_by_type(typed.types.size());
    for (std::size_t i = 0; i < newcomers_.size(); ++i)
      indices_by_type[typed.type_by_message[i]].push_back(newcomers_[i]);
    for (const auto& [tuple, type_index] : typed.pick.types) {
      if (out_.updated.types.size() == max_types) {
        out_.remarks.push_back("there are " + std::to_string(max_types) +
                               " types: new ones count as " +
                               out_.updated.types[out_.updated.type_selector.fallback].name);
        return;
      }
      auto type = infer_type(indices_by_type[type_index]);
      type.name = unique_name(typed.types[type_index].name);
      type.seen = 0;  // `count_messages` counts all messages
      out_.remarks.push_back(type.name + ": a new type, " +
                             std::to_string(indices_by_type[type_index].size()) + " messages");
      const auto index = static_cast<std::uint32_t>(out_.updated.types.size());
      for (const auto message_index : indices_by_type[type_index]) type_of_[message_index] = index;
      out_.updated.type_selector.types.emplace(tuple, index);
      out_.updated.types.push_back(std::move(type));
    }
  }

  [[nodiscard]] std::string unique_name(const std::string& wanted) const {
    const auto taken = [&](const std::string& name) {
      return std::any_of(out_.updated.types.begin(), out_.updated.types.end(),
                         [&](const auto& type) { return type.name == name; });
    };
    auto name = wanted;
    for (int number = 2; taken(name); ++number) name = wanted + '_' + std::to_string(number);
    return name;
  }

  void count_messages() {
    std::vector<grammar::message_ends_counter> ends(out_.updated.types.size());
    std::vector<std::uint64_t> seen(out_.updated.types.size());
    grammar::message_ends_counter all;
    for (std::size_t i = 0; i < type_of_.size(); ++i) {
      const auto bytes = group_.payload(group_.messages[i]);
      all.add(bytes);
      ends[type_of_[i]].add(bytes);
      ++seen[type_of_[i]];
    }
    double sum = 0;
    double messages = 0;
    for (std::size_t i = 0; i < out_.updated.types.size(); ++i) {
      auto& type = out_.updated.types[i];
      const auto new_ends = ends[i].summary();
      if (seen[i] > 0) {
        type.shortest = type.seen == 0 ? new_ends.shortest.bytes
                                       : std::min(type.shortest, new_ends.shortest.bytes);
        type.longest = std::max(type.seen == 0 ? 0 : type.longest, new_ends.longest.bytes);
        type.ends = type.seen == 0 ? new_ends : merge_ends(type.ends, new_ends);
      }
      type.seen += seen[i];
      sum += type.confidence * static_cast<double>(type.seen);
      messages += static_cast<double>(type.seen);
    }
    if (messages > 0) out_.updated.confidence = sum / messages * group_.frames.confidence;
    out_.updated.ends = merge_ends(out_.updated.ends, all.summary());
    add_transitions();
  }

  void add_transitions() {
    std::map<std::pair<std::uint32_t, std::uint32_t>, std::uint64_t> counts;
    for (const auto& transition : out_.updated.transitions)
      counts[{transition.from, transition.to}] += transition.seen;
    for (const auto& transition : grammar::count_transitions(group_, type_of_))
      counts[{transition.from, transition.to}] += transition.seen;
    out_.updated.transitions.clear();
    for (const auto& [pair, seen] : counts)
      out_.updated.transitions.push_back({pair.first, pair.second, seen});
  }

  const format& stored_;
  const traffic_group& group_;
  const work_context& work_;
  const grammar::grammar_model& model_;
  refinement out_;
  std::map<const field*, observed_values> observed_;
  std::vector<std::map<std::string, std::uint64_t>> tags_;  // of BER trees, by type
  std::vector<std::uint32_t> type_of_;                      // by message
  std::vector<std::uint64_t> fitting_;                      // by type
  std::vector<std::vector<std::uint32_t>> misfits_;         // by type
  std::vector<std::uint32_t> newcomers_;                    // with new keyword values
};

}  // namespace

refinement refine(const format& stored, const traffic_group& group, const work_context& work,
                  const grammar::grammar_model& model) {
  if (!stored.escapes) return refiner(stored, group, work, model).run();
  auto plain = stored;
  plain.escapes.reset();
  auto refined = refine(plain, grammar::decoded(group, *stored.escapes), work, model);
  refined.updated.escapes = stored.escapes;
  return refined;
}

}  // namespace troupe::formats
