#include "actors/apps/discovery/pipeline/questions/candidate_choice.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <bit>
#include <cmath>

namespace troupe::questions {

namespace {

using occurrence = value_series::occurrence;

bool covers(const candidate_difference& outer, const candidate_difference& inner) {
  return overlap(inner.witness, {0, outer.field.offset, outer.field.width}) &&
         std::ranges::includes(outer.change.news, inner.change.news, {}, &occurrence::message,
                               &occurrence::message);
}

/// Bytes that differ in all messages of a class say more than the same bytes as exceptions among all messages.
void prefer_classes(const compared_group& group, std::span<candidate_difference> candidates) {
  std::vector<std::vector<candidate_difference*>> steady(group.messages.size());
  for (candidate_difference& found : candidates) {
    if (found.change.kind != change_kind::differs || found.clauses.empty() || !found.role.empty())
      continue;
    for (const occurrence& value : found.change.news) steady[value.message].push_back(&found);
  }
  for (const candidate_difference& found : candidates) {
    if (found.change.kind == change_kind::differs || found.field.width > 2) continue;
    for (candidate_difference* other : steady[found.witness.message])
      if (covers(*other, found))
        other->change.bits = std::max(other->change.bits, found.change.bits + 0.01);
  }
}

/// Of candidates for the same bytes, the best stays, and of equal ones the narrower.
std::vector<candidate_difference> without_repetitions(const compared_group& group,
                                                      std::span<candidate_difference> candidates) {
  constexpr std::size_t max_changes = 256;
  std::ranges::stable_sort(candidates, std::greater{}, [](const candidate_difference& found) {
    return found.change.bits - 1e-6 * found.field.width;
  });
  std::vector<std::vector<occurrence>> taken(group.messages.size());
  const auto is_taken = [&](const occurrence& value) {
    return std::ranges::any_of(taken[value.message],
                               [&](const occurrence& other) { return overlap(value, other); });
  };
  std::vector<candidate_difference> kept;
  for (candidate_difference& found : candidates) {
    const std::vector<occurrence>& news = found.change.news;
    if (kept.size() == max_changes) break;
    if (found.change.bits < -1 && found.role.empty()) continue;
    if (2 * std::ranges::count_if(news, is_taken) >= std::ssize(news)) continue;
    for (const occurrence& value : news) {
      // A decoded value lies behind its message, and stands for the bytes of its encoding.
      const std::uint32_t header = group.headers[value.message].second;
      const auto size = static_cast<std::uint32_t>(group.messages[value.message].bytes.size());
      taken[value.message].push_back(value);
      if (value.offset >= size)
        taken[value.message].push_back({value.message, header, size - header});
    }
    kept.push_back(std::move(found));
  }
  return kept;
}

/// An action changes few places, whereas another session or kind of message is new in many at once.
void discount_company(const compared_group& group, std::span<candidate_difference> candidates) {
  std::vector<std::vector<double>> sizes(group.messages.size());
  for (const candidate_difference& found : candidates)
    for (const occurrence& value : found.change.news)
      if (found.role.empty())
        sizes[value.message].push_back(static_cast<double>(found.change.news.size()));
  for (candidate_difference& found : candidates) {
    const auto own = static_cast<double>(found.change.news.size());
    double company = 0;  // each candidate counts by how far it is new in the same messages
    for (const occurrence& value : found.change.news)
      for (const double other : sizes[value.message])
        company += std::pow(std::min(own, other) / std::max(own, other), 2) / own;
    found.change.bits -= 1.5 * std::log2(std::max(company, 1.0));
  }
}

/// Half of the bits of wider bytes are taken to change.
unsigned changed_bits(const candidate_difference& found) {
  return found.change.mask == 0 ? 4 * found.field.width
                                : static_cast<unsigned>(std::popcount(found.change.mask));
}

/// Whether the bytes from `offset` on repeat wherever `tail` repeats, as they do if it is their checksum.
bool repeats_with(const compared_group& group, const candidate_difference& tail,
                  std::uint32_t offset) {
  // Not each message has all bytes of a run.
  const auto bytes_from = [&](const occurrence& value, std::size_t first, std::size_t count) {
    const std::string_view bytes = as_text(group.messages[value.message].bytes);
    return bytes.substr(std::min(first, bytes.size()), count);
  };
  const auto contradicts = [&](const occurrence& left, const occurrence& right) {
    constexpr std::size_t all = std::string_view::npos;
    return bytes_from(left, left.offset, left.size) ==
               bytes_from(right, right.offset, right.size) &&
           bytes_from(left, offset, all) != bytes_from(right, offset, all);
  };
  return std::ranges::adjacent_find(tail.change.news, contradicts) == tail.change.news.end();
}

/// A few different messages do not show their checksum to inference. The last bytes are likely one
/// if they change in the same messages as earlier bytes, and in at least as many bits.
void discount_tails(const compared_group& group, std::span<candidate_difference> candidates) {
  constexpr std::uint32_t max_checksum_bytes = 4;
  constexpr std::uint32_t max_trailer_bytes = 2;
  for (candidate_difference& tail : candidates) {
    const std::uint32_t end = tail.field.offset + tail.field.width;
    if (!tail.path.text.empty() || tail.field.width > max_checksum_bytes ||
        end + max_trailer_bytes < group.messages[tail.witness.message].bytes.size())
      continue;
    const auto cause = std::ranges::find_if(candidates, [&](const candidate_difference& other) {
      return other.role.empty() && other.field.offset < tail.field.offset &&
             changed_bits(other) <= changed_bits(tail) &&
             std::ranges::equal(other.change.news, tail.change.news, {}, &occurrence::message,
                                &occurrence::message) &&
             repeats_with(group, tail, other.field.offset);
    });
    if (cause != candidates.end())
      tail.change.bits = std::min(tail.change.bits, cause->change.bits - 2);
  }
}

/// Sets the type, and the condition without what the type implies.
void describe_carriers(const compared_group& group, candidate_difference& found) {
  const value_series& type = *group.headers[found.witness.message].first;
  const bool is_of_type = std::ranges::all_of(found.change.news, [&](const occurrence& value) {
    return group.headers[value.message].first == &type;
  });
  if (found.field.name.empty()) {
    found.field.type = is_of_type ? type.field.type : "";
    found.can_be_hinted = found.can_be_hinted && type.can_be_hinted;
  }
  std::erase_if(found.clauses, [&](const class_clause& clause) {
    return is_of_type && std::ranges::all_of(type.occurrences, [&](const occurrence& whole) {
             return std::ranges::count(clause.values,
                                       clause.value_in(group.messages[whole.message].bytes)) > 0;
           });
  });
  found.condition = join(found.clauses, " and ", [](const auto& clause) { return clause.text(); });
  if (found.field.width == 1 && found.clauses.empty()) return;
  for (std::size_t state = 0; state < found.shown.size(); ++state) {
    const occurrence& value = found.shown[state];
    const auto bytes = group.messages[value.message].bytes;
    if (value.size > 0 && value.offset + found.field.width <= bytes.size())
      found.values[state] = short_hex(bytes.subspan(value.offset, found.field.width));
  }
}

/// Returns the number of differing bytes and the index of the most similar message that is admitted, or else `message`.
template <class Predicate>
std::pair<double, std::uint32_t> nearest_message(const traffic_group& group, std::uint32_t message,
                                                 Predicate admits) {
  const auto bytes = group.payload(group.messages[message]);
  std::pair<std::size_t, std::uint32_t> best{bytes.size() + max_searched_bytes, message};
  for (std::uint32_t index = 0; index < group.messages.size() && best.first > 0; ++index) {
    if (!admits(index)) continue;
    const auto other = group.payload(group.messages[index]);
    std::size_t count = std::max(other.size(), bytes.size());
    for (std::size_t i = 0; i < std::min(other.size(), bytes.size()); ++i)
      count -= other[i] == bytes[i] ? 1U : 0U;
    best = std::min(best, {count, index});
  }
  return {static_cast<double>(best.first), best.second};
}

/// Also lowers the evidence if, in its other bytes, the example is less like any message than messages usually are.
void show_neighbour(const compared_group& group, candidate_difference& found) {
  const traffic_group& traffic = group.captures.group;
  const auto copy_of = [&](std::uint32_t index) {
    const auto bytes = traffic.payload(traffic.messages[index]);
    return std::vector<std::uint8_t>(bytes.begin(), bytes.end());
  };
  const auto is_reference = [&](std::uint32_t index) {
    return group.messages[index].state == found.change.reference;
  };
  const std::uint32_t example = found.witness.message;
  std::vector<bool> is_new(group.messages.size());
  for (const occurrence& value : found.change.news) is_new[value.message] = true;
  const std::uint32_t neighbour =
      nearest_message(traffic, example, [&](std::uint32_t index) {
        return is_reference(index) && (is_new[index] || found.change.kind != change_kind::differs);
      }).second;
  found.example = copy_of(example);
  if (neighbour == example) return;
  found.neighbour = copy_of(neighbour);
  const auto plain = nearest_message(
      traffic, example, [&](std::uint32_t index) { return !is_new[index] || is_reference(index); });
  const auto usual = nearest_message(traffic, plain.second,
                                     [&](std::uint32_t index) { return index != plain.second; });
  // One further byte is free, since a checksum changes too.
  const double ratio = (plain.first - found.field.width) / (1 + usual.first);
  found.change.bits -= std::min(std::log2(std::max(1.0, ratio)), 4.0);
}

}  // namespace

std::vector<candidate_difference> choose_candidates(const compared_group& group,
                                                    std::vector<candidate_difference> candidates) {
  for (candidate_difference& found : candidates) group.discount_role(found);
  prefer_classes(group, candidates);
  std::vector<candidate_difference> kept = without_repetitions(group, candidates);
  discount_company(group, kept);
  for (candidate_difference& found : kept) {
    describe_carriers(group, found);
    show_neighbour(group, found);
  }
  discount_tails(group, kept);
  return kept;
}

}  // namespace troupe::questions
