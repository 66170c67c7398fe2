#include "actors/apps/discovery/pipeline/grammar_training/training_examples.hpp"

#include <troupe/support/mix.hpp>

#include <algorithm>
#include <cmath>

#include "actors/apps/discovery/pipeline/grammar/grammar.hpp"
#include "actors/apps/discovery/pipeline/grammar/keywords.hpp"
#include "actors/apps/discovery/pipeline/grammar/text_shape.hpp"
#include "actors/apps/discovery/pipeline/grammar_training/boundary_scores.hpp"

namespace troupe::grammar {

namespace {

constexpr float unknown_target = -1;

template <class Evidence>
std::vector<std::uint8_t> quantised(std::span<const Evidence> evidence) {
  const auto values = as_floats(evidence);
  std::vector<std::uint8_t> bytes(values.size());
  std::ranges::transform(values, bytes.begin(), [](float value) {
    return static_cast<std::uint8_t>(std::lrint(std::clamp(value, 0.0F, 1.0F) * 255));
  });
  return bytes;
}

/// The V-measure forgives many small types, but a reader does not.
double quality_of(const partition& truth, const partition& found) {
  const auto [fewer, more] = std::minmax({truth.group_count(), found.group_count()});
  return v_measure(truth, found) * std::pow(fraction(fewer, more), 0.4);
}

/// Returns the quality that a candidate leads to, by itself or with one further keyword.
double reachable_quality(const partition& truth, const keyword_round& round,
                         const keyword_candidate& candidate) {
  const auto alone = quality_of(truth, candidate.groups);
  auto best = alone;
  if (round.groups.group_count() == 1 && candidate.key.from == keyword::source::bytes &&
      candidate.groups.group_count() < truth.group_count()) {
    for (const auto& further : round.candidates)
      if (further.groups.group_count() > 0)
        best = std::max(best, quality_of(truth, intersect(candidate.groups, further.groups)));
  }
  // Of equally good bytes the first is the keyword, and the others follow from it.
  return 0.3 * alone + 0.7 * best - 0.001 * candidate.key.offset -
         (candidate.key.from == keyword::source::length ? 0.04 : 0.01);
}

void add_label(std::span<column_prediction> columns, std::span<float> ordered,
               const labelled_field& label, const scope& part, float weight) {
  const auto begin = part.begin;
  const auto is = [&](std::string_view type) { return label.type == type ? weight : 0; };
  for (auto offset = std::max(label.offset, begin);
       offset < label.offset + label.size && offset - begin < columns.size(); ++offset) {
    auto& out = columns[offset - begin];
    if (offset == label.offset) {
      out.boundary += weight;
      for (std::size_t i = 0; i < usual_widths.size(); ++i)
        out.width[i] += weight * indicator(label.size == usual_widths[i]);
    }
    ordered[offset - begin] += weight * indicator(label.order.has_value());
    out.meaning.little_endian += weight * indicator(label.order == byte_order::little);
    out.reaches_end += weight * indicator(label.offset + label.size >= part.end);
    out.meaning.text += is("string");
    out.meaning.real += is("float");
    out.meaning.timestamp += is("timestamp");
    out.meaning.sequence += is("sequence");
    out.meaning.id += is("id");
    out.meaning.flags += is("flags");
    out.meaning.enumeration += is("enum");
  }
}

/// Answers from the labels and records the questions.
class teacher final : public model_predictor {
 public:
  /// With `random` it answers about keywords too, and at times takes a worse one, as a network would.
  teacher(const labelled_protocol& protocol, const grammar_model& model, rng* random)
      : model_predictor(model), protocol_(protocol), random_(random) {}

  std::vector<float> rate_keywords(const keyword_round& round) override {
    if (random_ == nullptr) return model_predictor::rate_keywords(round);
    const auto truth = true_types(protocol_, round.messages);
    const auto quality_now = quality_of(truth, round.groups);
    auto& example = examples.emplace_back(
        training_example{round.sequences(), quantised(std::span(round.evidence)), {}});
    const auto noise = random_->chance(0.25) ? 0.5 : 0.0;
    std::vector<float> odds;
    for (const auto& candidate : round.candidates) {
      const bool is_eligible = candidate.groups.group_count() > 0;
      const auto gain =
          is_eligible ? std::max(-1.0, reachable_quality(truth, round, candidate) - quality_now)
                      : -1;
      example.targets.push_back(is_eligible ? static_cast<float>(1 + gain) : unknown_target);
      odds.push_back(static_cast<float>(300 * gain * (1 - noise * random_->uniform())));
    }
    if (round.groups.group_count() == 1 && random_->chance(0.3)) return careless_odds(round);
    return odds;
  }

  std::vector<column_prediction> predict_columns(
      std::span<const scope> scopes, const sample_list& samples,
      std::span<const column_evidence> evidence) override {
    std::vector<column_prediction> columns(evidence.size());
    std::vector<float> ordered(evidence.size());  // fraction of the scopes with a known byte order
    for (const auto& scope : scopes) {
      const auto& origin = samples[scope.sample_index];
      // The labels are those of the wire, and do not fit a message that was decoded.
      if (origin.bytes.size() != protocol_.traffic.messages[origin.message].size) return columns;
      for (const auto& label : protocol_.fields[origin.message])
        add_label(columns, ordered, label, scope, fraction(1, scopes.size()));
    }
    const bool is_header = evidence.front().role[static_cast<std::size_t>(part_role::header)] > 0;
    bool is_shared = true;
    for (std::size_t i = 0; i < columns.size(); ++i) {
      auto& out = columns[i];
      is_shared = is_shared && is_unanimous(out);
      out.in_header = is_header ? indicator(is_shared) : unknown_target;
      out.meaning.little_endian =
          ordered[i] > 0 ? out.meaning.little_endian / ordered[i] : unknown_target;
    }
    record(evidence, columns, scopes.size());
    return columns;
  }

  std::vector<training_example> examples;

 private:
  /// Draws a candidate with few groups at random, the more often the more it explains. The next round
  /// then teaches how to go on after a mistake. The numbers were chosen by hand.
  std::vector<float> careless_odds(const keyword_round& round) {
    std::vector<float> odds;
    for (std::size_t i = 0; i < round.candidates.size(); ++i) {
      const auto groups = round.candidates[i].groups.group_count();
      const auto appeal = 1 + 20 * random_->uniform() * (0.3 + round.evidence[i].relative_gain);
      odds.push_back(groups > 0 && groups < 12 ? static_cast<float>(appeal) : -300);
    }
    return odds;
  }

  static bool is_unanimous(const column_prediction& column) {
    const auto is_clear = [](float ratio) { return ratio < 0.04F || ratio > 0.96F; };
    return is_clear(column.boundary) && std::ranges::all_of(column.width, is_clear) &&
           is_clear(column.meaning.timestamp) && is_clear(column.meaning.sequence);
  }

  void record(std::span<const column_evidence> evidence, std::span<const column_prediction> columns,
              std::size_t scope_count) {
    constexpr std::size_t piece_size = 96;
    constexpr std::size_t max_pieces = 3;
    // A column matters as much as it changes the F1 of its protocol, and in rare types somewhat more.
    const auto weight = std::pow(static_cast<double>(scope_count), 0.7);
    for (std::size_t begin = 0; begin < std::min(columns.size(), max_pieces * piece_size);
         begin += piece_size) {
      const auto size = std::min(piece_size, columns.size() - begin);
      const auto targets = as_floats(columns.subspan(begin, size));
      examples.push_back({.sequences = {static_cast<std::uint32_t>(size)},
                          .inputs = quantised(evidence.subspan(begin, size)),
                          .targets = {targets.begin(), targets.end()},
                          .weight = weight * nearness(size + begin, 64)});
    }
  }

  const labelled_protocol& protocol_;
  rng* random_;
};

/// Returns the softmax of the values whose targets are known, beside a further choice with the value 0.
std::vector<double> choice_probabilities(std::span<const float> targets, auto value_of) {
  std::vector<double> probabilities(targets.size());
  double sum = 1;
  for (std::size_t i = 0; i < targets.size(); ++i)
    if (targets[i] >= 0) sum += probabilities[i] = std::exp(std::min(200.0, double{value_of(i)}));
  for (auto& probability : probabilities) probability /= sum;
  return probabilities;
}

bool is_reversible(const labelled_field& label) {
  constexpr std::array<std::string_view, 10> numbers{
      "uint", "int", "enum", "flags", "id", "length", "count", "sequence", "timestamp", "float"};
  return (label.size <= 4 || label.size == 8) && std::ranges::count(numbers, label.type) > 0;
}

}  // namespace

std::vector<training_example> keyword_examples(const labelled_protocol& protocol, rng& random) {
  const auto samples = choose_samples(protocol.traffic, {});
  if (samples.size() < 4 || protocol.types.front().empty() || text_ratio(samples) > 0.7) return {};
  const grammar_model unused;
  teacher labels(protocol, unused, &random);
  static_cast<void>(choose_keywords(samples, message_frame(samples, {}), labels,
                                    {.effort = quality_mode::accurate}));
  return std::move(labels.examples);
}

std::vector<training_example> field_examples(const labelled_protocol& protocol,
                                             const grammar_model& model) {
  teacher labels(protocol, model, nullptr);
  static_cast<void>(infer_format(protocol.traffic, {}, labels));
  // Each protocol counts about the same, however long its format is.
  double columns = 0;
  for (const auto& example : labels.examples) columns += example.weight * example.sequences.front();
  for (auto& example : labels.examples) example.weight /= columns;
  return std::move(labels.examples);
}

// The cross-entropy with the best candidates teaches quickly. The expected gain adds that some
// mistakes cost more than others.
void keyword_loss_gradient(std::span<const float> targets, std::span<float> outputs) {
  const auto predicted = choice_probabilities(targets, [&](auto i) { return outputs[i]; });
  const auto wanted =
      choice_probabilities(targets, [&](auto i) { return (targets[i] - 1) / 0.03; });
  double expected_gain = 0;
  for (std::size_t i = 0; i < targets.size(); ++i) expected_gain += predicted[i] * (targets[i] - 1);
  for (std::size_t i = 0; i < targets.size(); ++i)
    outputs[i] = static_cast<float>(predicted[i] - wanted[i] -
                                    8 * predicted[i] * (targets[i] - 1 - expected_gain));
}

// Binary cross-entropy, in which the boundary weighs most.
void field_loss_gradient(std::span<const float> targets, std::span<float> outputs) {
  for (std::size_t i = 0; i < targets.size(); ++i) {
    const auto weight = i % feature_count<column_prediction> == 0 ? 1.0F : 0.3F;
    outputs[i] = targets[i] < 0 ? 0 : weight * (probability_of(outputs[i]) - targets[i]);
  }
}

labelled_protocol random_variant(const labelled_protocol& protocol, rng& random) {
  const auto all = protocol.fields.size();
  const auto count = std::min(all, static_cast<std::size_t>(10 * std::pow(25, random.uniform())));
  const auto stride = random.chance(0.5) ? 1 : all / count;
  const auto first = random.below(all - (count - 1) * stride);
  const bool is_reversed = random.chance(0.25);
  const bool drops_metadata = random.chance(0.1);
  // A capture may lack some types.
  const auto types_seed = random.chance(0.4) ? random() : 0;
  labelled_protocol variant;
  for (auto index = first; variant.fields.size() < count && index < all; index += stride) {
    const auto& type = protocol.types[index];
    const auto first_of_type = std::ranges::find(protocol.types, type) - protocol.types.begin();
    if (types_seed != 0 && type != protocol.types[first] &&
        mix(types_seed, static_cast<std::uint64_t>(first_of_type)) % 2 == 0)
      continue;
    const auto& origin = protocol.traffic.messages[index];
    const auto payload = protocol.traffic.payload(origin);
    std::vector<std::uint8_t> bytes(payload.begin(), payload.end());
    for (const auto& label : protocol.fields[index])
      if (is_reversed && is_reversible(label))
        std::ranges::reverse(std::span(bytes).subspan(label.offset, label.size));
    variant.add(drops_metadata ? message{} : origin, bytes, protocol.fields[index],
                protocol.types[index]);
  }
  return variant;
}

labelled_protocol spread_messages(const labelled_protocol& protocol, std::size_t count) {
  count = std::min(count, protocol.fields.size());
  labelled_protocol part;
  for (std::size_t i = 0; i < count; ++i) {
    const auto index = i * protocol.fields.size() / count;
    const auto& origin = protocol.traffic.messages[index];
    part.add(origin, protocol.traffic.payload(origin), protocol.fields[index],
             protocol.types[index]);
  }
  return part;
}

}  // namespace troupe::grammar
