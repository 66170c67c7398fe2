#include "actors/apps/discovery/pipeline/questions/candidate_search.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <bit>
#include <bitset>
#include <cmath>
#include <numeric>
#include <set>

#include "actors/apps/discovery/pipeline/parser/numbers.hpp"

namespace troupe::questions {

namespace {

using occurrence = value_series::occurrence;
using scale = value_trace::scale;

/// Whether the whole byte, and not only some of its bits, has one value in each state.
bool stands_still(const candidate_difference& found) {
  return found.change.is_steady && found.shown[found.change.reference].size > 0;
}

/// Whether `next` lies behind a run of bytes and changes with it. In a class, one equal byte may lie between, as in two colours.
bool continues_run(const candidate_difference& run, const candidate_difference& next) {
  const std::uint32_t end = run.field.offset + run.field.width;
  if (next.field.offset < end || next.field.offset > end + (next.is_selected() ? 1 : 0))
    return false;
  // A flag is no part of the bytes behind it, which may be its checksum.
  if (std::has_single_bit(run.change.mask)) return false;
  const auto& [fewer, more] =
      std::minmax(run.change.news, next.change.news,
                  [](const auto& left, const auto& right) { return left.size() < right.size(); });
  return run.change.kind == next.change.kind && run.role == next.role &&
         stands_still(run) == stands_still(next) &&
         std::abs(run.change.bits - next.change.bits) <= 2 && 2 * fewer.size() >= more.size() &&
         std::ranges::includes(more, fewer, {}, &occurrence::message, &occurrence::message);
}

class trace_search {
 public:
  trace_search(const compared_group& group, cancellation is_cancelled)
      : group_(group), is_cancelled_(std::move(is_cancelled)) {}

  found_candidates run(std::span<const std::size_t> message_counts) && {
    constexpr int max_divisions = 4;
    std::vector<message_class> classes{{std::vector<std::uint32_t>(group_.messages.size())}};
    std::iota(classes[0].members.begin(), classes[0].members.end(), 0U);
    search_presence(message_counts);
    search_types();
    value_trace sizes{.kind = scale::name};
    for (const std::uint32_t index : classes[0].members)
      sizes.samples.push_back(sample_of(whole(index), whole(index).size));
    add_whole(sizes);
    search_classes(classes, 0);
    if (auto parts = classes_by_size(group_.messages);
        parts.size() != 1 || parts[0].members != classes[0].members) {
      classes = std::move(parts);
      search_classes(classes, -0.5);
    }
    if (const auto parts = divide_classes(classes, group_.messages, division_aim::steady_states);
        parts != classes)
      search_classes(parts, -0.5);
    for (int depth = 0; depth < max_divisions; ++depth) {
      std::vector<message_class> parts =
          divide_classes(classes, group_.messages, division_aim::like_messages);
      if (parts == classes) break;
      classes = std::move(parts);
      search_classes(classes, 0);
    }
    if (const auto twins = classes_of_twins(group_.messages); !twins.empty())
      search_classes(twins, 0);
    return {std::move(found_), restless_bytes_};
  }

 private:
  [[nodiscard]] occurrence whole(std::uint32_t index) const {
    return {index, 0, static_cast<std::uint32_t>(group_.messages[index].bytes.size())};
  }

  [[nodiscard]] value_trace::sample sample_of(const occurrence& bytes, double value) const {
    return {bytes, group_.captures.recording_of[bytes.message], value};
  }

  /// Adds the candidate of a trace, if it has one, with the values of each state.
  candidate_difference* add(const value_trace& trace, difference position) {
    auto change = find_contrast(trace, group_.recordings);
    if (!change) return nullptr;
    position.change = *std::move(change);
    candidate_difference& found = found_.emplace_back(candidate_difference{std::move(position)});
    found.witness = found.change.news.front();
    std::vector<std::vector<value_trace::sample>> states(group_.recordings.state_count);
    for (const auto& next : trace.samples)
      states[group_.recordings.state_of[next.recording]].push_back(next);
    if (contrast& both = found.change; both.kind == change_kind::differs) {
      if (both.state < both.reference) std::swap(both.state, both.reference);
      found.witness = states[both.state].front().bytes;
      both.news.clear();
      for (const auto& next : trace.samples) both.news.push_back(next.bytes);
    }
    for (auto& samples : states) {
      if (samples.empty()) samples.emplace_back();
      const auto [low, high] = std::ranges::minmax(samples, {}, &value_trace::sample::value);
      found.shown.push_back(low.value == high.value && trace.kind == scale::byte ? low.bytes
                                                                                 : occurrence{});
      found.values.push_back(low.bytes.size == 0 ? "absent"
                                                 : range_text(trace.kind, low, high, found));
    }
    return &found;
  }

  [[nodiscard]] std::string range_text(scale kind, const value_trace::sample& low,
                                       const value_trace::sample& high,
                                       const difference& found) const {
    const auto text = [&](const value_trace::sample& next, unsigned mask) {
      if (kind == scale::number) return short_number(next.value, 10);
      if (kind == scale::byte)
        return "0x" + hex_number(static_cast<unsigned>(next.value) & mask, 2);
      const auto bytes = group_.traffic.bytes_of(next.bytes);
      return found.field.kind == field_kind::text ? std::string(as_text(bytes)) : short_hex(bytes);
    };
    if (low.value == high.value) return text(low, 0xff);
    const unsigned mask = found.change.mask;
    if (mask != 0 && found.change.kind == change_kind::differs &&
        text(low, mask) == text(high, mask))
      return text(low, mask);
    return concat({text(low, 0xff), kind == scale::name ? " or " : " to ", text(high, 0xff)});
  }

  /// Adds messages that are new as a whole. A sample whose value is 0 stands for a message that was not sent.
  candidate_difference* add_whole(const value_trace& trace) {
    candidate_difference* found =
        add(trace, {.field = {.kind = field_kind::opaque}, .can_be_hinted = false});
    if (found == nullptr) return nullptr;
    // New messages are one event, not many bytes. But if all are new, a byte that differs says more.
    found->change.bits += found->change.kind == change_kind::differs ? -0.5 : 0.5;
    found->change.kind = change_kind::only_in;
    if (found->witness.size == 0) std::swap(found->change.state, found->change.reference);
    const auto is_unsent = [](const occurrence& value) { return value.size == 0; };
    if (std::ranges::all_of(found->change.news, is_unsent)) {
      found_.pop_back();
      return nullptr;
    }
    std::erase_if(found->change.news, is_unsent);
    if (found->witness.size == 0) found->witness = found->change.news.front();
    found->field.width = found->witness.size;
    const double wanted =
        std::ranges::find(trace.samples, found->witness.size, [](const auto& next) {
          return next.bytes.size;
        })->value;
    for (std::size_t state = 0; state < found->values.size(); ++state) {
      const auto count = std::ranges::count_if(trace.samples, [&](const auto& next) {
        return group_.recordings.state_of[next.recording] == state && next.value == wanted;
      });
      found->values[state] = count == 0 ? "never sent" : std::to_string(count) + " sent";
    }
    return found;
  }

  /// A recording without the group counts as having missed as many messages as its length suggests.
  void search_presence(std::span<const std::size_t> message_counts) {
    const std::vector<std::size_t>& recording_of = group_.captures.recording_of;
    const std::size_t first = recording_of.front();
    const auto sent = static_cast<std::size_t>(std::ranges::count(recording_of, first));
    value_trace presence{.kind = scale::name};
    std::uint32_t index = 0;
    for (std::size_t recording = 0; recording < message_counts.size(); ++recording) {
      if (!std::ranges::binary_search(recording_of, recording))
        presence.samples.insert(
            presence.samples.end(),
            std::max<std::size_t>(sent * message_counts[recording] / message_counts[first], 1),
            value_trace::sample{{}, recording, 0});
      for (; index < recording_of.size() && recording_of[index] == recording; ++index)
        presence.samples.push_back(sample_of(whole(index), 1));
    }
    // A few messages may belong to a period that is longer than the recordings.
    if (candidate_difference* found = add_whole(presence))
      found->change.bits =
          std::min(found->change.bits, 1 + 2 * std::log2(static_cast<double>(recording_of.size())));
  }

  void search_types() {
    std::vector<message_class> classes;
    for (const auto& type : group_.traffic.types()) {
      std::vector<std::uint32_t>& members = classes.emplace_back().members;
      for (const occurrence& value : type.messages.occurrences) members.push_back(value.message);
      std::ranges::sort(members);
      search_type_presence(members);
      for (const value_series& series : type.fields) {
        if (series.prior < 1 || series.occurrences.empty()) continue;
        search_field(series);
        search_optional_field(series, members);
      }
    }
    if (classes.size() > 1) search_classes(classes, 0.5);
  }

  /// A type is a guess, so a type that some state lacks counts only where its bytes show nothing.
  void search_type_presence(std::span<const std::uint32_t> members) {
    std::set<std::size_t> states;
    for (const std::uint32_t member : members) states.insert(group_.messages[member].state);
    if (states.size() == group_.recordings.state_count || members.size() == group_.messages.size())
      return;
    value_trace presence{.kind = scale::name};
    for (std::uint32_t index = 0; index < group_.messages.size(); ++index)
      presence.samples.push_back(std::ranges::binary_search(members, index)
                                     ? sample_of(whole(index), 1)
                                     : sample_of({index, 0, 0}, 0));
    if (candidate_difference* found = add_whole(presence)) found->change.bits = -1;
  }

  void search_field(const value_series& series) {
    const field_hint& field = series.field;
    const difference position{field, series.can_be_hinted, series.path};
    value_trace numbers{.kind = scale::number};
    value_trace names{.kind = scale::name};
    for (const occurrence& value : series.occurrences) {
      const auto bytes = group_.traffic.bytes_of(value);
      if (const auto number = parser::read_quantity(bytes, field.kind, field.order, field.number))
        numbers.samples.push_back(sample_of(value, *number));
      names.samples.push_back(sample_of(
          value, static_cast<double>(std::hash<std::string_view>{}(as_text(bytes)) >> 12U)));
    }
    const bool is_number = numbers.samples.size() == names.samples.size();
    if (field.number.written != number_format::digits::binary || !series.path.notation.empty()) {
      // Such a value says more than any of its characters.
      if (candidate_difference* found = add(is_number ? numbers : names, position))
        found->change.bits += 1;
      return;
    }
    const std::uint32_t width = std::min(
        std::ranges::min(series.occurrences, {}, &occurrence::size).size, max_searched_bytes);
    std::uint32_t varying = 0;
    for (std::uint32_t index = 0; index < width; ++index)
      varying += search_field_byte(series, index) ? 1U : 0U;
    // Constant bytes are no evidence, so a single byte that changes speaks for itself.
    if (!is_number || varying < 2 || 2 * varying < width) return;
    const candidate_difference* found = add(numbers, position);
    if (found != nullptr && found->change.is_steady && varying < width) found_.pop_back();
  }

  /// Returns whether the byte varies. One at a fixed offset is left to the search of the messages.
  bool search_field_byte(const value_series& series, std::uint32_t index) {
    value_trace bytes;
    for (const occurrence& value : series.occurrences)
      bytes.samples.push_back(sample_of({value.message, value.offset + index, 1},
                                        group_.traffic.bytes_of(value)[index]));
    if (std::ranges::adjacent_find(bytes.samples, std::not_equal_to{},
                                   &value_trace::sample::value) == bytes.samples.end())
      return false;
    if (series.path.text.empty() && series.field.inferred_name.empty()) return true;
    if (candidate_difference* found =
            add(bytes, {series.field, series.can_be_hinted, series.path})) {
      found->field.offset += index;
      found->field.width = 1;
      found->change.bits -= 1;
    }
    return true;
  }

  void search_optional_field(const value_series& series, std::span<const std::uint32_t> members) {
    std::set<std::uint32_t> having;
    for (const occurrence& value : series.occurrences) having.insert(value.message);
    if (having.size() == members.size()) return;
    value_trace presence{.kind = scale::name};
    for (const std::uint32_t member : members)
      presence.samples.push_back(
          sample_of({member, series.field.offset, 0}, having.contains(member) ? 1 : 0));
    candidate_difference* found = add(presence, {series.field, false, series.path});
    if (found == nullptr) return;
    found->change.bits -= 1;
    for (occurrence& value : found->change.news) value.size = series.field.width;
    for (const std::uint32_t member : having)
      found->values[group_.messages[member].state] = "present";
  }

  [[nodiscard]] value_trace column(const message_class& part, std::uint32_t offset) const {
    value_trace trace;
    for (const std::uint32_t member : part.members)
      if (const auto bytes = group_.messages[member].bytes; offset < bytes.size())
        trace.samples.push_back(sample_of({member, offset, 1}, bytes[offset]));
    return trace;
  }

  /// Whether a byte changes within a recording in more than one of 16 messages.
  [[nodiscard]] bool moves(const message_class& part, std::uint32_t offset) const {
    std::size_t samples = 0;
    std::size_t changes = 0;
    std::pair<std::size_t, std::uint8_t> previous;  // recording and value
    for (const std::uint32_t member : part.members) {
      const auto bytes = group_.messages[member].bytes;
      if (offset >= bytes.size()) continue;
      const std::pair next(group_.captures.recording_of[member], bytes[offset]);
      if (samples++ > 0 && next.first == previous.first && next.second != previous.second)
        ++changes;
      previous = next;
    }
    return changes * 16 > samples;
  }

  /// `cost` is taken from the evidence, beside one bit for each clause, so that the simplest reading wins.
  void search_classes(std::span<const message_class> classes, double cost) {
    std::size_t width = 0;
    for (const stated_message& next : group_.messages) width = std::max(width, next.bytes.size());
    const std::size_t first = found_.size();
    std::size_t restless = 0;
    for (std::uint32_t offset = 0; offset < width && offset < max_searched_bytes; ++offset) {
      if (is_cancelled_ && is_cancelled_()) break;
      search_column(classes, offset, cost);
      if (std::ranges::any_of(classes, [&](const auto& part) { return moves(part, offset); }))
        ++restless;
    }
    restless_bytes_ = std::min(restless_bytes_, restless);
    join_runs(first);
  }

  void search_column(std::span<const message_class> classes, std::uint32_t offset, double cost) {
    std::vector<value_trace> traces;
    std::vector<std::pair<double, double>>
        counts;  // new values, and the messages that could have one
    double all_news = 0.5;
    double all_messages = 1;
    for (const message_class& part : classes) {
      std::bitset<256> values;
      for (const auto& next : traces.emplace_back(column(part, offset)).samples)
        values.set(static_cast<std::size_t>(next.value));
      counts.emplace_back(std::max<std::size_t>(values.count(), 1) - 1,
                          std::max<std::size_t>(traces.back().samples.size(), 1) - 1);
      all_news += counts.back().first;
      all_messages += counts.back().second;
    }
    const std::size_t first = found_.size();
    for (std::size_t index = 0; index < classes.size(); ++index) {
      const auto [news, messages] = counts[index];
      if (news == 0) continue;
      const message_class& part = classes[index];
      value_trace& trace = traces[index];
      trace.rate_elsewhere = (all_news - news) / (all_messages - messages);
      trace.min_rate = 0.5 / all_messages;
      // Noise stands still in some of many small classes.
      trace.is_selected = !part.clauses.empty() && part.clauses.back().mask != 0;
      if (trace.is_selected) trace.min_rate = std::max(trace.min_rate, trace.rate_elsewhere / 4);
      trace.may_carry = moves(part, offset + 1) || (offset > 0 && moves(part, offset - 1));
      candidate_difference* found = add(trace, {{.offset = offset, .kind = field_kind::flags}});
      if (found == nullptr) continue;
      found->clauses = part.clauses;
      found->change.bits -= cost + cost_of(*found);
      join_sibling(first);
    }
  }

  [[nodiscard]] double cost_of(const candidate_difference& found) const {
    const occurrence& byte = found.witness;
    const bool is_encoded = byte.offset >= group_.headers[byte.message].second;
    // A last byte that stands still only within a class may be a checksum that inference has missed.
    const bool may_be_sum = byte.offset + 1 == whole(byte.message).size && found.is_selected();
    const bool selects = std::ranges::any_of(found.clauses, [&](const class_clause& clause) {
      return clause.mask != 0 && clause.offset == byte.offset;
    });
    return static_cast<double>(found.clauses.size()) + (selects ? 6 : 0) + (is_encoded ? 2 : 0) +
           (may_be_sum ? 2 : 0);
  }

  /// Joins the last candidate with one since `first` that shows the same in a class of the same division.
  void join_sibling(std::size_t first) {
    const candidate_difference& last = found_.back();
    for (candidate_difference& other :
         std::span(found_).subspan(first, found_.size() - first - 1)) {
      if (last.clauses.empty() || other.clauses.size() != last.clauses.size() ||
          other.values != last.values ||
          other.clauses.back().offset != last.clauses.back().offset ||
          !std::equal(last.clauses.begin(), last.clauses.end() - 1, other.clauses.begin()))
        continue;
      std::vector<std::size_t>& values = other.clauses.back().values;
      values.push_back(last.clauses.back().values.front());
      other.change.bits =
          std::max(other.change.bits, last.change.bits) + (values.size() == 2 ? 1 : 0);
      std::ranges::copy(last.change.news, std::back_inserter(other.change.news));
      std::ranges::sort(other.change.news, {}, &occurrence::message);
      found_.pop_back();
      return;
    }
  }

  void join_runs(std::size_t first) {
    std::vector<candidate_difference> runs;
    for (candidate_difference& next : std::span(found_).subspan(first)) {
      group_.discount_role(next);
      const auto run =
          std::ranges::find_if(runs, [&](const auto& open) { return continues_run(open, next); });
      if (run == runs.end()) {
        runs.push_back(std::move(next));
        continue;
      }
      run->field.width = next.field.offset + 1 - run->field.offset;
      run->field.kind = field_kind::opaque;
      run->change.mask = 0;
      run->change.may_drift |= next.change.may_drift;
      run->change.bits = std::max(run->change.bits, next.change.bits);
      for (occurrence& value : run->change.news) value.size = run->field.width;
    }
    found_.resize(first);
    std::ranges::move(runs, std::back_inserter(found_));
  }

  const compared_group& group_;
  cancellation is_cancelled_;
  std::vector<candidate_difference> found_;
  std::size_t restless_bytes_ = max_searched_bytes;  // in the classes that leave the fewest
};

}  // namespace

found_candidates search_candidates(const compared_group& group,
                                   std::span<const std::size_t> message_counts,
                                   const cancellation& is_cancelled) {
  return trace_search(group, is_cancelled).run(message_counts);
}

}  // namespace troupe::questions
