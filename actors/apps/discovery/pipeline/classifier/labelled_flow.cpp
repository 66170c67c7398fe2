#include "actors/apps/discovery/pipeline/classifier/labelled_flow.hpp"

#include <algorithm>
#include <functional>
#include <map>
#include <random>
#include <set>
#include <utility>

#include "actors/apps/discovery/pipeline/classifier/generic_text.hpp"
#include "actors/apps/discovery/pipeline/classifier/port_table.hpp"

namespace troupe::classifier {
namespace {

// Gives the same order on every platform; std::shuffle does not.
void shuffle(std::vector<std::string>& names, std::mt19937_64& random) {
  for (std::size_t i = names.size(); i > 1; --i) std::swap(names[i - 1], names[random() % i]);
}

std::vector<fold> split(std::span<const labelled_flow> flows, std::vector<fold> folds,
                        const std::function<bool(std::size_t, const labelled_flow&)>& is_test) {
  for (std::size_t number = 0; number < folds.size(); ++number) {
    for (std::uint32_t i = 0; i < flows.size(); ++i) {
      (flows[i].label != generic_text_label && is_test(number, flows[i]) ? folds[number].test
                                                                         : folds[number].training)
          .push_back(i);
    }
  }
  return folds;
}

std::vector<fold> named_folds(std::string_view prefix, std::size_t count) {
  std::vector<fold> folds(count);
  for (std::size_t i = 0; i < count; ++i) folds[i].name = std::string(prefix) + std::to_string(i);
  return folds;
}

// The captures of each label. A capture belongs to the label that most of its flows have.
std::map<std::string, std::vector<std::string>> captures_by_label(
    std::span<const labelled_flow> flows) {
  std::map<std::string, std::map<std::string, std::size_t>> counts;
  for (const labelled_flow& flow : flows) ++counts[flow.capture][flow.label];
  std::map<std::string, std::vector<std::string>> captures;
  for (const auto& [capture, labels] : counts) {
    const auto main_label =
        std::ranges::max_element(labels, {}, [](const auto& l) { return l.second; });
    captures[main_label->first].push_back(capture);
  }
  return captures;
}

}  // namespace

void labelled_flow::append(const flow_opening& more) {
  l4 = more.l4;
  ports = more.ports;
  for (auto segment : more.segments) {
    if (std::ranges::count(opening, segment.dir, &segment::dir) ==
        used_limit::segments_per_direction)
      continue;
    const auto payload = more.payload(segment);
    segment.offset = static_cast<std::uint32_t>(bytes.size());
    segment.size = static_cast<std::uint32_t>(payload.size());
    bytes.insert(bytes.end(), payload.begin(), payload.end());
    opening.push_back(segment);
  }
}

std::vector<std::string> labels_of(std::span<const labelled_flow> flows) {
  std::set<std::string> labels;
  for (const labelled_flow& flow : flows) labels.emplace(format_label(flow.label));
  return {labels.begin(), labels.end()};
}

std::vector<flow_features> features_of(std::span<const labelled_flow> flows) {
  std::vector<flow_features> result;
  feature_set features;
  for (const labelled_flow& flow : flows) {
    features.restart();
    for (const segment& segment : used_segments(flow.opening)) {
      features.add_message(flow.view().payload(segment), segment.wire_size);
    }
    flow_features& keys_by_group = result.emplace_back();
    for (std::size_t group = 0; group < feature_group_count; ++group) {
      const auto keys = features.keys(static_cast<feature_group>(group));
      keys_by_group[group].assign(keys.begin(), keys.end());
    }
  }
  return result;
}

std::vector<fold> cross_validation_folds(std::span<const labelled_flow> flows, std::size_t count,
                                         std::uint64_t seed) {
  std::mt19937_64 random(seed);
  std::map<std::string, std::size_t> fold_of;
  std::size_t next_fold = 0;
  for (auto& [label, captures] : captures_by_label(flows)) {
    shuffle(captures, random);
    for (const std::string& capture : captures) fold_of[capture] = next_fold++ % count;
  }
  return split(flows, named_folds("fold ", count),
               [&](std::size_t number, const labelled_flow& flow) {
                 return fold_of.at(flow.capture) == number;
               });
}

std::vector<fold> source_folds(std::span<const labelled_flow> flows, std::size_t count,
                               std::uint64_t seed) {
  std::map<std::string, std::size_t> sizes;
  for (const labelled_flow& flow : flows) ++sizes[flow.source];
  sizes.erase(std::string(generic_text_label));
  if (sizes.size() < 2) return cross_validation_folds(flows, count, seed);
  std::vector<std::pair<std::string, std::size_t>> sources(sizes.begin(), sizes.end());
  std::ranges::stable_sort(sources,
                           [](const auto& a, const auto& b) { return a.second > b.second; });
  std::vector<fold> folds(std::min(count, sources.size()));
  std::map<std::string, std::size_t> fold_of;
  for (std::size_t rank = 0; rank < sources.size(); ++rank) {
    const auto number = rank < count ? rank : count / 2 + rank % (count - count / 2);
    fold_of[sources[rank].first] = number;
    folds[number].name = rank < count ? sources[rank].first : "smaller sources";
  }
  return split(flows, folds, [&](std::size_t number, const labelled_flow& flow) {
    return fold_of.at(flow.source) == number;
  });
}

std::vector<fold> left_out_label_folds(std::span<const labelled_flow> flows, std::size_t count,
                                       std::uint64_t seed) {
  std::mt19937_64 random(seed);
  std::vector<std::string> labels = labels_of(flows);
  std::erase(labels, generic_text_label);
  shuffle(labels, random);
  std::map<std::string, std::size_t> fold_of;
  for (std::size_t i = 0; i < labels.size(); ++i) fold_of[labels[i]] = i % count;
  return split(flows, named_folds("labels ", count),
               [&](std::size_t number, const labelled_flow& flow) {
                 return fold_of.at(std::string(format_label(flow.label))) == number;
               });
}

}  // namespace troupe::classifier
