#include "actors/apps/discovery/pipeline/classifier/own_names.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <map>
#include <set>

#include "actors/apps/discovery/pipeline/classifier/evidence.hpp"
#include "actors/apps/discovery/pipeline/classifier/model_bytes.hpp"
#include "actors/apps/discovery/pipeline/classifier/model_file.hpp"

namespace troupe::classifier {
namespace {

constexpr std::string_view names_magic = "TROUPE NAMES";
// The file has hashes of features and nothing else of a model, so it outlives layouts of the model.
// If `feature_set` ever hashes differently, names of this version need the present hashes.
constexpr std::uint32_t names_version = 2;
constexpr std::size_t max_signatures = 32;
// A flow must have this fraction of the weight of a signature, and this much weight. A feature that all
// examples have and no other protocol has weighs 1.
constexpr double min_likeness = 0.3;
constexpr double min_weight = 1;

feature_set features_of(const flow_opening& opening, std::span<const segment> segments) {
  feature_set features;
  for (const auto& segment : segments)
    features.add_message(opening.payload(segment), segment.wire_size);
  return features;
}

std::vector<feature_key> sorted_keys(const feature_set& features) {
  std::vector<feature_key> keys;
  for (std::size_t group = 0; group < feature_group_count; ++group)
    std::ranges::copy(features.keys(static_cast<feature_group>(group)), std::back_inserter(keys));
  std::ranges::sort(keys);
  return keys;
}

// Features must recur in several captures. If there is only one, they must recur in its messages.
std::map<feature_key, float> weigh_features(std::span<const labelled_flow> examples,
                                            const ensemble_model& ensemble) {
  const bool has_one_capture = std::ranges::all_of(
      examples, [&](const auto& flow) { return flow.capture == examples[0].capture; });
  std::map<std::string, std::set<feature_key>> keys_by_sample;
  const auto add = [&](const std::string& sample, const labelled_flow& flow,
                       std::span<const segment> segments) {
    for (const auto key : sorted_keys(features_of(flow.view(), segments)))
      keys_by_sample[sample].insert(key);
  };
  for (const auto& flow : examples) {
    if (!has_one_capture) add(flow.capture, flow, flow.opening);
    for (std::size_t i = 0; has_one_capture && i < flow.opening.size(); ++i)
      add(std::to_string(keys_by_sample.size()), flow, {&flow.opening[i], 1});
  }
  std::map<feature_key, float> weights;
  for (const auto& [sample, keys] : keys_by_sample)
    for (const auto key : keys) ++weights[key];
  std::erase_if(weights, [](const auto& entry) { return entry.second < 2; });
  for (auto& [key, weight] : weights) {
    const auto pattern = ensemble.vocab.find(key);
    const auto rate = weight / static_cast<float>(keys_by_sample.size());
    weight =
        rate * rate /
        static_cast<float>(pattern == no_pattern ? 1 : 1 + ensemble.votes.all_captures(pattern));
  }
  return weights;
}

// Returns the fraction of the signature's weight that the keys have, or 0 if that is too little weight.
double likeness(const signature& example, std::span<const feature_key> keys) {
  double shared = 0;
  double total = 0;
  auto next = keys.begin();
  for (const auto& [key, weight] : example.features) {
    while (next != keys.end() && *next < key) ++next;
    if (next != keys.end() && *next == key) shared += weight;
    total += weight;
  }
  return shared < min_weight ? 0 : shared / total;
}

bool applies_to(const signature& example, transport l4, std::string_view trained_label) {
  const bool fits_transport =
      example.l4 == l4 || example.l4 == transport::none || l4 == transport::none;
  return fits_transport && (trained_label.empty() || trained_label == example.trained_label);
}

std::optional<std::string> strongest_feature(const signature& example,
                                             const feature_set& features) {
  const std::map<feature_key, float> weights(example.features.begin(), example.features.end());
  const auto strength = [&](const visible_feature& feature) {
    return weights.contains(feature.key)
               ? weights.at(feature.key) * static_cast<float>(8 + feature.bytes.size())
               : 0;
  };
  const auto best = std::ranges::max_element(features.visible(), {}, strength);
  if (best == features.visible().end() || strength(*best) == 0) return std::nullopt;
  return describe(*best);
}

}  // namespace

result<own_name> learn_own_name(const std::string& name, std::span<const labelled_flow> examples,
                                const ensemble_model& ensemble) {
  const auto weights = weigh_features(examples, ensemble);
  own_name learnt{name, {}};
  for (const auto& flow : examples) {
    const auto keys = sorted_keys(features_of(flow.view(), flow.opening));
    const bool is_covered = std::ranges::any_of(learnt.signatures, [&](const auto& known) {
      return known.l4 == flow.l4 && known.trained_label == flow.label &&
             likeness(known, keys) > 0.8;
    });
    signature example{flow.label, {}, flow.l4};
    for (const auto key : keys)
      if (weights.contains(key)) example.features.emplace_back(key, weights.at(key));
    if (!is_covered && likeness(example, keys) > 0 && learnt.signatures.size() < max_signatures)
      learnt.signatures.push_back(std::move(example));
  }
  if (!learnt.signatures.empty()) return learnt;
  return error{errc::bad_input,
               name +
                   ": the first messages of its flows have too little in common that other "
                   "protocols do not have; give more captures that show how flows begin"};
}

std::optional<verdict> match_own_names(std::span<const own_name> names, const flow_opening& opening,
                                       std::string_view trained_label) {
  // Most flows have a trained label that no example had, and need not get their features a second time.
  const auto applies = [&](const signature& example) {
    return applies_to(example, opening.l4, trained_label);
  };
  if (std::ranges::none_of(
          names, [&](const auto& entry) { return std::ranges::any_of(entry.signatures, applies); }))
    return std::nullopt;
  const auto segments = used_segments(opening.segments);
  const auto features = features_of(opening, segments);
  const auto keys = sorted_keys(features);
  double best_likeness = min_likeness;
  const signature* best = nullptr;
  verdict answer;
  for (const auto& [name, signatures] : names) {
    for (const auto& example : signatures) {
      const auto value = applies(example) ? likeness(example, keys) : 0;
      if (value <= best_likeness) continue;
      best_likeness = value;
      best = &example;
      answer.label = name;
    }
  }
  if (best == nullptr) return std::nullopt;
  // It goes from the threshold of trained names to 89 %, because 90 % and more are a measured promise.
  answer.confidence = 0.6 + 0.29 * (best_likeness - min_likeness) / (1 - min_likeness);
  answer.candidates = {{*answer.label, answer.confidence}};
  answer.segments_used = static_cast<std::uint32_t>(segments.size());
  answer.packets_used = segments.back().packet;
  answer.named_by = verdict::source::own_name;
  if (const auto feature = strongest_feature(*best, features))
    answer.evidence.push_back(*feature + ", like your examples");
  answer.evidence.push_back(
      concat({"it has ", percent_text(best_likeness), " of what sets one of your examples apart"}));
  return answer;
}

std::string encode_own_names(std::span<const own_name> names) {
  model_writer writer;
  writer.put(names_version);
  writer.put(static_cast<std::uint32_t>(names.size()));
  for (const auto& [name, signatures] : names) {
    writer.put_text(name);
    writer.put(static_cast<std::uint32_t>(signatures.size()));
    for (const auto& [trained_label, features, l4] : signatures) {
      writer.put(l4);
      writer.put_text(trained_label);
      writer.put(static_cast<std::uint32_t>(features.size()));
      for (const auto& [key, weight] : features) {
        writer.put(key);
        writer.put(weight);
      }
    }
  }
  return concat({names_magic, as_text(std::move(writer).take())});
}

result<std::vector<own_name>> decode_own_names(std::string_view file) {
  if (!file.starts_with(names_magic)) return error{errc::bad_config, "not a file of own names"};
  model_reader reader(as_bytes(file.substr(names_magic.size())));
  const auto version = reader.get<std::uint32_t>();
  if (version > names_version) {
    return error{errc::bad_config, concat({"the own names have version ", std::to_string(version),
                                           ", and this release reads ", std::to_string(names_version),
                                           ": use the release that wrote them"})};
  }
  bool is_valid = version == names_version;
  const auto read_list = [&](auto& list, auto read_element) {
    for (auto count = reader.get<std::uint32_t>(); count > 0 && reader.good(); --count)
      read_element(list.emplace_back());
  };
  std::vector<own_name> names;
  read_list(names, [&](own_name& entry) {
    entry.name = reader.get_text();
    read_list(entry.signatures, [&](signature& example) {
      example.l4 = reader.get<transport>();
      example.trained_label = reader.get_text();
      read_list(example.features, [&](auto& feature) {
        feature = {reader.get<feature_key>(), reader.get<float>()};
        is_valid = is_valid && feature.second > 0 && feature.second <= 1;
      });
      is_valid = is_valid && std::ranges::is_sorted(example.features);
    });
  });
  if (is_valid && reader.good() && reader.at_end()) return names;
  return error{errc::bad_config, "the own names are damaged; delete the file and teach them again"};
}

result<std::vector<own_name>> load_own_names(const std::string& path) {
  std::error_code failure;
  const auto size = std::filesystem::file_size(path, failure);
  std::string file(failure ? 0 : std::min(size, model_file_limit_bytes), '\0');
  if (failure || !std::ifstream(path, std::ios::binary).read(file.data(), std::ssize(file)))
    return error{errc::bad_config,
                 path + ": cannot read the own names; `troupe train classifier --add` makes them"};
  auto names = decode_own_names(file);
  if (!names) return error{errc::bad_config, concat({path, ": ", names.error().text})};
  return names;
}

}  // namespace troupe::classifier
