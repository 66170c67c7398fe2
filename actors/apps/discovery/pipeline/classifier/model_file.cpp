#include "actors/apps/discovery/pipeline/classifier/model_file.hpp"

#include <xxhash.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdio>
#include <fstream>
#include <string_view>
#include <system_error>
#include <utility>

#include "actors/apps/discovery/pipeline/classifier/flow_network.hpp"
#include "actors/apps/discovery/pipeline/classifier/model_bytes.hpp"

namespace troupe::classifier {
namespace {

constexpr std::array<char, 8> magic{'T', 'R', 'O', 'U', 'P', 'E', 'C', 'L'};
// The body of this layout has name, labels, kind of network, weights and calibration.
constexpr std::uint32_t network_file_version = 3;
// The same for a recurrent network with LSTM cells. In layout 3 it has Elman cells.
constexpr std::uint32_t lstm_file_version = 4;
constexpr std::size_t header_bytes = 36;
constexpr std::size_t max_stored_labels = 255;

XXH128_hash_t hash_of(std::span<const std::uint8_t> bytes) {
  return XXH3_128bits(bytes.data(), bytes.size());
}

// Sums of larger numbers could overflow.
bool is_moderate(double value) { return std::abs(value) < 1e12; }

void put_labels(model_writer& writer, const ensemble_model& ensemble) {
  writer.put(static_cast<std::uint32_t>(ensemble.labels.size()));
  for (const std::string& label : ensemble.labels) writer.put_text(label);
  writer.put_all(ensemble.votes.captures_of_label());
}

// Keys and patterns are two separate arrays, so that each can be read at once.
void put_vocabulary(model_writer& writer, const vocabulary& vocab) {
  writer.put(static_cast<std::uint32_t>(vocab.entries().size()));
  for (const auto& entry : vocab.entries()) writer.put(entry.key);
  for (const auto& entry : vocab.entries()) writer.put(entry.pattern);
}

void put_patterns(model_writer& writer, const ensemble_model& ensemble) {
  writer.put(static_cast<std::uint32_t>(ensemble.ridge.scales().size()));
  writer.put_all(ensemble.votes.offsets());
  writer.put_all(ensemble.votes.sightings());
  writer.put_all(ensemble.ridge.scales());
  writer.put_all(ensemble.ridge.weights());
}

bool get_labels(model_reader& reader, std::vector<std::string>& labels,
                std::vector<std::uint32_t>& captures) {
  const auto count = reader.get<std::uint32_t>();
  if (count == 0 || count > max_stored_labels) return false;
  for (std::uint32_t i = 0; i < count; ++i) labels.push_back(reader.get_text());
  captures = reader.get_all<std::uint32_t>(count);
  return reader.good() &&
         std::ranges::adjacent_find(labels, std::ranges::greater_equal{}) == labels.end();
}

bool get_vocabulary(model_reader& reader, std::vector<vocabulary::entry>& entries) {
  const auto count = reader.get<std::uint32_t>();
  const auto keys = reader.get_all<feature_key>(count);
  const auto patterns = reader.get_all<pattern_id>(count);
  if (!reader.good()) return false;
  entries.reserve(count);
  for (std::size_t i = 0; i < keys.size(); ++i) entries.push_back({keys[i], patterns[i]});
  const auto out_of_order = [](const auto& a, const auto& b) { return a.key >= b.key; };
  return std::ranges::adjacent_find(entries, out_of_order) == entries.end();
}

struct pattern_arrays {
  std::vector<std::uint32_t> offsets;
  std::vector<vote_model::sighting> sightings;
  std::vector<float> scales;
  std::vector<std::int8_t> weights;
};

bool get_patterns(model_reader& reader, std::size_t labels, pattern_arrays& arrays) {
  const std::size_t count = reader.get<std::uint32_t>();
  arrays.offsets = reader.get_all<std::uint32_t>(count + 1);
  if (!reader.good() || arrays.offsets.front() != 0 || !std::ranges::is_sorted(arrays.offsets)) {
    return false;
  }
  arrays.sightings = reader.get_all<vote_model::sighting>(arrays.offsets.back());
  arrays.scales = reader.get_all<float>(count);
  arrays.weights = reader.get_all<std::int8_t>(count * labels);
  return reader.good() &&
         std::ranges::all_of(arrays.sightings,
                             [&](const auto& sighting) { return sighting.label < labels; }) &&
         std::ranges::all_of(arrays.scales, is_moderate);
}

bool get_services(model_reader& reader, std::size_t labels, ensemble_model& ensemble) {
  ensemble.ports = reader.get_all<port_use>(reader.get<std::uint32_t>());
  ensemble.transports = reader.get_all<std::uint16_t>(labels);
  return reader.good() && std::ranges::is_sorted(ensemble.ports, {}, &port_use::port) &&
         std::ranges::all_of(ensemble.ports, [&](const auto& use) { return use.label < labels; });
}

bool get_calibration(model_reader& reader, std::size_t labels, classifier_model& model) {
  model.ensemble.expected_votes = reader.get_all<float>(labels);
  model.calibrator.weights =
      reader.get_all<double>(model.network ? 1 : label_candidate::input_count);
  model.calibrator.bias = reader.get<double>();
  model.rule = reader.get<decision_rule>();
  return reader.good() &&
         std::ranges::all_of(model.ensemble.expected_votes,
                             [](float sum) { return sum >= 0 && is_moderate(sum); }) &&
         std::ranges::all_of(model.calibrator.weights, is_moderate) &&
         is_moderate(model.calibrator.bias) && model.rule.threshold > 0 &&
         model.rule.early_threshold > 0;
}

error invalid_model(std::string text) { return {errc::bad_input, std::move(text)}; }

result<classifier_model> decode_body(std::span<const std::uint8_t> bytes) {
  model_reader reader(bytes);
  classifier_model model;
  model.name = reader.get_text();
  std::vector<std::string> labels;
  std::vector<std::uint32_t> captures;
  if (!get_labels(reader, labels, captures))
    return invalid_model("classifier model: its labels do not hold");
  std::vector<vocabulary::entry> entries;
  if (!get_vocabulary(reader, entries))
    return invalid_model("classifier model: its vocabulary does not hold");
  pattern_arrays arrays;
  if (!get_patterns(reader, labels.size(), arrays)) {
    return invalid_model("classifier model: its patterns do not hold");
  }
  if (std::ranges::any_of(
          entries, [&](const auto& entry) { return entry.pattern >= arrays.scales.size(); })) {
    return invalid_model("classifier model: its vocabulary names patterns that it does not have");
  }
  model.ensemble.forest.nodes = reader.get_all<random_forest::node>(reader.get<std::uint32_t>());
  if (!model.ensemble.forest.is_valid(labels.size()))
    return invalid_model("classifier model: its trees do not hold");
  if (!get_services(reader, labels.size(), model.ensemble))
    return invalid_model("classifier model: its ports do not hold");
  if (!get_calibration(reader, labels.size(), model))
    return invalid_model("classifier model: its calibration does not hold");
  if (!reader.at_end()) return invalid_model("classifier model: there are bytes behind its end");
  const std::size_t label_count = labels.size();
  model.ensemble.labels = std::move(labels);
  model.ensemble.vocab = vocabulary(std::move(entries));
  model.ensemble.votes =
      vote_model(std::move(captures), std::move(arrays.offsets), std::move(arrays.sightings));
  model.ensemble.ridge =
      ridge_model(label_count, std::move(arrays.scales), std::move(arrays.weights));
  return model;
}

void put_network(model_writer& writer, const classifier_model& model) {
  writer.put(static_cast<std::uint32_t>(model.ensemble.labels.size()));
  for (const std::string& label : model.ensemble.labels) writer.put_text(label);
  writer.put(static_cast<std::uint8_t>(model.network->body.index()));
  writer.put_all(std::span<const float>(model.network->weights()));
}

std::uint32_t file_version_of(const flow_network& net) {
  const auto* recurrent = std::get_if<recurrent_network>(&net.body);
  return recurrent != nullptr && recurrent->cell == cell_kind::lstm ? lstm_file_version
                                                                    : network_file_version;
}

result<classifier_model> decode_network(std::span<const std::uint8_t> bytes,
                                        std::uint32_t version) {
  model_reader reader(bytes);
  classifier_model model;
  model.name = reader.get_text();
  std::vector<std::string>& labels = model.ensemble.labels;
  const auto count = reader.get<std::uint32_t>();
  while (count <= max_stored_labels && labels.size() < count) labels.push_back(reader.get_text());
  if (labels.size() < 2 ||
      std::ranges::adjacent_find(labels, std::ranges::greater_equal{}) != labels.end())
    return invalid_model("classifier model: its labels do not hold");
  const auto kind = reader.get<std::uint8_t>();
  const cell_kind cell = version == lstm_file_version ? cell_kind::lstm : cell_kind::elman;
  flow_network net = kind == 0 ? flow_network{convolution::network_for(count)}
                               : flow_network{recurrent_network(count, cell)};
  const auto weights = reader.get_all<float>(net.weights().size());
  if (kind > 1 || file_version_of(net) != version || !reader.good() ||
      !std::ranges::all_of(weights, [](float weight) { return std::abs(weight) < 1000; }))
    return invalid_model("classifier model: its network does not hold");
  net.set_weights(weights);
  model.network = std::make_shared<const flow_network>(std::move(net));
  if (!get_calibration(reader, 0, model))
    return invalid_model("classifier model: its calibration does not hold");
  if (!reader.at_end()) return invalid_model("classifier model: there are bytes behind its end");
  return model;
}

error with_path(error error, const std::string& path) {
  error.text = path + ": " + error.text;
  return error;
}

void put_ensemble(model_writer& inner, const classifier_model& model) {
  put_labels(inner, model.ensemble);
  put_vocabulary(inner, model.ensemble.vocab);
  put_patterns(inner, model.ensemble);
  inner.put(static_cast<std::uint32_t>(model.ensemble.forest.nodes.size()));
  inner.put_all(std::span(model.ensemble.forest.nodes));
  inner.put(static_cast<std::uint32_t>(model.ensemble.ports.size()));
  inner.put_all(std::span(model.ensemble.ports));
  inner.put_all(std::span(model.ensemble.transports));
  inner.put_all(std::span(model.ensemble.expected_votes));
}

}  // namespace

std::vector<std::uint8_t> encode_model(const classifier_model& model) {
  model_writer inner;
  inner.put_text(model.name);
  (model.network ? put_network : put_ensemble)(inner, model);
  inner.put_all(std::span(model.calibrator.weights));
  inner.put(model.calibrator.bias);
  inner.put(model.rule);
  const std::vector<std::uint8_t> bytes = std::move(inner).take();
  const XXH128_hash_t hash = hash_of(bytes);
  model_writer file;
  file.put(magic);
  file.put(model.network ? file_version_of(*model.network) : model_file_version);
  file.put(static_cast<std::uint64_t>(bytes.size()));
  file.put(static_cast<std::uint64_t>(hash.low64));
  file.put(static_cast<std::uint64_t>(hash.high64));
  file.put_all(std::span(bytes));
  return std::move(file).take();
}

result<classifier_model> decode_model(std::span<const std::uint8_t> file) {
  model_reader header(file.first(std::min(file.size(), header_bytes)));
  if (header.get<std::array<char, 8>>() != magic) return invalid_model("not a classifier model");
  const auto version = header.get<std::uint32_t>();
  const auto size = header.get<std::uint64_t>();
  const auto low = header.get<std::uint64_t>();
  const auto high = header.get<std::uint64_t>();
  if (!header.good()) return invalid_model("classifier model: cut off in its header");
  if (version < model_file_version || version > lstm_file_version) {
    return invalid_model("classifier model of layout " + std::to_string(version) +
                         ", this program reads " + std::to_string(model_file_version) + " to " +
                         std::to_string(lstm_file_version) + ": train it again");
  }
  const auto bytes = file.subspan(header_bytes);
  if (size != bytes.size()) {
    return invalid_model("classifier model: " + std::to_string(size) + " bytes announced, " +
                         std::to_string(bytes.size()) + " there");
  }
  const XXH128_hash_t hash = hash_of(bytes);
  if (hash.low64 != low || hash.high64 != high) {
    return invalid_model("classifier model: damaged, its bytes do not have the hash in its header");
  }
  return version == model_file_version ? decode_body(bytes) : decode_network(bytes, version);
}

result<classifier_model> load_model(const std::string& path) {
  std::ifstream in(path, std::ios::binary | std::ios::ate);
  if (!in) return error{errc::bad_config, path + ": cannot open the classifier model"};
  const std::streamoff end = in.tellg();
  if (end < 0) return error{errc::bad_config, path + ": cannot read the classifier model"};
  const auto size = static_cast<std::uint64_t>(end);
  if (size > model_file_limit_bytes) {
    return error{errc::too_large,
                 path + ": " + std::to_string(size) + " bytes are too many for a classifier model"};
  }
  std::vector<std::uint8_t> file(static_cast<std::size_t>(size));
  in.seekg(0);
  if (!in.read(reinterpret_cast<char*>(file.data()), end)) {
    return error{errc::bad_config, path + ": cannot read the classifier model"};
  }
  auto decoded = decode_model(file);
  if (!decoded) return with_path(decoded.error(), path);
  return decoded;
}

error save_model(const classifier_model& model, const std::string& path) {
  const std::vector<std::uint8_t> file = encode_model(model);
  const std::string temporary_path = path + ".new";
  {
    std::ofstream out(temporary_path, std::ios::binary | std::ios::trunc);
    out.write(reinterpret_cast<const char*>(file.data()),
              static_cast<std::streamsize>(file.size()));
    out.flush();
    if (!out) return {errc::bad_config, temporary_path + ": cannot write the classifier model"};
  }
  if (std::rename(temporary_path.c_str(), path.c_str()) != 0) {
    return {errc::bad_config, path + ": cannot put the classifier model there"};
  }
  return {};
}

}  // namespace troupe::classifier
