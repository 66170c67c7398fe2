#include "actors/apps/discovery/pipeline/grammar/keywords.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <cctype>
#include <cmath>
#include <limits>
#include <map>
#include <optional>

#include "actors/apps/discovery/pipeline/grammar/effort_limits.hpp"
#include "actors/apps/discovery/pipeline/parser/selection.hpp"

namespace troupe::grammar {

namespace {

std::string evidence_for(const keyword_candidate& candidate) {
  const auto from = candidate.key.from;
  const auto subject = from == keyword::source::direction ? "the direction"
                       : from == keyword::source::length
                           ? "the length"
                           : concat({"byte ", std::to_string(candidate.key.offset)});
  return concat({subject, " explains ", percent_text(candidate.gain),
                 " of the variety of the first bytes and the length"});
}

/// Whether the keyword is a byte of the checksum or the end mark in a tenth of the messages or more.
/// Fewer may be messages that were cut off.
bool reaches_trailer(const keyword& key, const message_frame& frame) {
  if (key.from != keyword::source::bytes) return false;
  std::size_t count = 0;
  for (std::size_t i = 0; i < frame.bodies.size(); ++i)
    count +=
        key.offset >= frame.bodies[i].size() && key.offset < frame.messages[i].size() ? 1U : 0U;
  return 10 * count >= frame.bodies.size();
}

/// Whether the candidate is a byte that explains neither the size nor the layout beyond its neighbours.
/// The number of a device is such a byte.
bool changes_nothing(const keyword_candidate& candidate, const keyword_evidence& evidence) {
  constexpr float rounding_error = 1e-4F;
  const auto [entropy_before, entropy_after] = evidence.size_entropy;
  return candidate.key.from == keyword::source::bytes && candidate.gain <= 0 &&
         entropy_after >= entropy_before - rounding_error;
}

/// Returns the index of the likeliest candidate, or `nullopt` if it is likelier that the keywords are
/// complete. Excluded candidates have the log-odds of minus infinity.
std::optional<std::size_t> best_candidate(std::span<const keyword_candidate> candidates,
                                          std::span<const float> log_odds) {
  const auto gives_same_groups = [&](std::size_t left, std::size_t right) {
    return !std::isinf(log_odds[left]) && !std::isinf(log_odds[right]) &&
           candidates[left].groups.group_of == candidates[right].groups.group_of;
  };
  // Several bytes may give the same groups. They then share the probability of these.
  std::vector<std::pair<double, float>> ranks;
  for (std::size_t i = 0; i < candidates.size(); ++i) {
    auto& odds_of_groups = ranks.emplace_back(0, log_odds[i]).first;
    for (std::size_t other = 0; other < candidates.size(); ++other)
      if (gives_same_groups(i, other)) odds_of_groups += std::exp(double{log_odds[other]});
  }
  const auto best = static_cast<std::size_t>(std::ranges::max_element(ranks) - ranks.begin());
  if (!(ranks[best].first > 1)) return std::nullopt;
  // Of bytes that give the same groups, the first is the keyword, and the others follow from it.
  for (std::size_t i = 0; i < best && candidates[best].key.from == keyword::source::bytes; ++i)
    if (gives_same_groups(i, best)) return i;
  return best;
}

/// Returns a filter for a last keyword `length` that sets apart only the shortest messages.
last_keyword_filter shortest_of_each_type(const sample_list& samples,
                                          std::span<const keyword> keywords) {
  last_keyword_filter lengths;
  for (const auto& sample : samples) {
    std::vector<std::string> values(keywords.size());
    for (std::size_t i = 0; i < values.size(); ++i)
      parser::keyword_value(keywords[i], sample.bytes, sample.dir, values[i]);
    lengths[{values.begin(), values.end() - 1}].insert(values.back());
  }
  std::erase_if(lengths, [](const auto& entry) { return entry.second.size() == 1; });
  for (auto& [values, seen] : lengths) seen.erase(std::next(seen.begin()), seen.end());
  return lengths;
}

/// Returns the number of values of a keyword, or `nullopt` if it does not vary or has too many
/// values.
std::optional<std::size_t> few_values(const sample_list& samples, const keyword& key) {
  constexpr std::size_t max_words = 256;  // more than commands and status codes of any protocol
  constexpr std::size_t min_samples = 8;
  std::map<std::string, std::size_t> seen;
  std::string value;
  for (const auto& sample : samples) {
    parser::keyword_value(key, sample.bytes, sample.dir, value);
    ++seen[value];
    if (seen.size() > max_words) return std::nullopt;
  }
  const auto once =
      std::ranges::count(seen, std::size_t{1}, [](auto& each) { return each.second; });
  // If every second message has a value of its own, types do not predict the next message.
  const bool endless =
      samples.size() >= min_samples && static_cast<std::size_t>(once) * 2 > samples.size();
  if (seen.size() < 2 || endless) return std::nullopt;
  return seen.size();
}

}  // namespace

bool has_distinct_columns(std::span<const scope> messages) {
  // These values were set beforehand, and not fitted to any protocols.
  constexpr std::uint32_t max_columns = 40;
  constexpr double distinct_prior = 1.0 / 16;  // the chance that a column has values of its own
  constexpr double pool_weight = 2;            // in messages, for the values of such a column
  constexpr double min_bayes_factor = 100;
  const auto subset = subsample(messages, 64);
  const auto end = std::min(max_size(subset), max_columns);
  std::array<int, 256> pool{};
  double pool_size = 0;
  for (const auto& message : subset) {
    for (const auto byte : message.bytes.first(std::min(message.size(), end))) ++pool[byte];
    pool_size += std::min(message.size(), end);
  }
  double bayes_factor = 1;
  for (std::uint32_t offset = 0; offset < end && bayes_factor < min_bayes_factor; ++offset) {
    std::array<int, 256> counts{};
    std::vector<std::uint8_t> column;
    for (const auto& message : subset)
      if (offset < message.size()) ++counts[column.emplace_back(message.bytes[offset])];
    // Each byte is predicted from the bytes above it, and from the other columns alone.
    std::array<int, 256> above{};
    double column_factor = 1;
    for (double row = 0; const auto byte : column) {
      const auto elsewhere = (pool[byte] - counts[byte] + 0.5) /
                             (pool_size - static_cast<double>(column.size()) + 128);
      column_factor *= (above[byte]++ / elsewhere + pool_weight) / (row++ + pool_weight);
    }
    bayes_factor *= 1 - distinct_prior + distinct_prior * column_factor;
  }
  return bayes_factor >= min_bayes_factor;
}

keyword_choice choose_keywords(const sample_list& samples, const message_frame& frame,
                               predictor& model, const work_context& work) {
  const auto limits = limits_of(work.effort);
  const keyword_rounds rounds(samples, frame, limits.keyword_messages);
  keyword_choice out;
  partition groups;
  while (out.keywords.size() < limits.keywords && !out.filter && !work.stop.stop_requested()) {
    auto round = rounds.prepare(out.keywords, groups);
    auto odds = model.rate_keywords(round);
    for (std::size_t i = 0; i < odds.size(); ++i)
      if (round.candidates[i].groups.group_count() == 0 ||
          reaches_trailer(round.candidates[i].key, frame) ||
          changes_nothing(round.candidates[i], round.evidence[i]))
        odds[i] = -std::numeric_limits<float>::infinity();
    const auto best = best_candidate(round.candidates, odds);
    if (!best) break;
    auto& chosen = round.candidates[*best];
    out.keywords.push_back(chosen.key);
    out.evidence.push_back(evidence_for(chosen));
    if (chosen.key.from == keyword::source::length)
      out.filter = shortest_of_each_type(samples, out.keywords);
    groups = std::move(chosen.groups);
  }
  return out;
}

keyword_choice choose_word(const sample_list& samples) {
  const auto marked = std::ranges::count_if(samples, [](const sample& sample) {
    return !sample.bytes.empty() && is_printable(sample.bytes[0]) &&
           std::isalnum(sample.bytes[0]) == 0;
  });
  const keyword mark{keyword::source::bytes, 0, 1};
  if (static_cast<std::size_t>(marked) * 2 > samples.size() && few_values(samples, mark)) {
    return {{mark}, {"most messages begin with a mark, no letter or digit"}};
  }
  for (std::uint32_t word = 0; word < 8; ++word) {
    const keyword key{keyword::source::word, word, 1};
    const auto values = few_values(samples, key);
    if (!values) continue;
    auto evidence = "word " + std::to_string(word);
    evidence.append(" is the first with few values, ").append(std::to_string(*values));
    evidence.append(" in ").append(std::to_string(samples.size())).append(" messages");
    return {{key}, {std::move(evidence)}};
  }
  return {};
}

}  // namespace troupe::grammar
