#include "runtime/apps/discovery/name_trainer.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/apps/discovery/pipeline/classifier/model_bytes.hpp"
#include "runtime/apps/discovery/models.hpp"

namespace troupe::detail {
namespace {

constexpr std::uint8_t openings_version = 1;

class own_name_trainer final : public model_trainer {
 public:
  explicit own_name_trainer(std::vector<classifier::own_name> configured)
      : configured_(std::move(configured)) {}

  [[nodiscard]] std::string label_of(const training_feedback& feedback) const override {
    return clean_text(trimmed(feedback.corrected_name));
  }

  [[nodiscard]] bool can_read(const std::string& bytes) const override {
    return !decode_openings(bytes).empty();
  }

  [[nodiscard]] result<model_files> own_files() const override {
    return error{errc::bad_config, "the configured model is missing or broken; see /health"};
  }

  [[nodiscard]] result<model_files> train(const model_files& base, examples taught) const override {
    auto model = classifier_in(base, configured_);
    if (!model) return model.error();
    // A name whose flows have too little in common, as encrypted ones do, shows in the score.
    for (const auto& [name, flows] : unnamed_flows(*model, taught)) {
      if (auto learned = classifier::learn_own_name(name, flows, model->ensemble))
        model->own_names.push_back(*std::move(learned));
    }
    return model_files{{"classifier.model", base.front().bytes},
                       {"names.model", classifier::encode_own_names(model->own_names)}};
  }

  [[nodiscard]] result<std::vector<double>> score(const model_files& files,
                                                  examples tested) const override {
    const auto model = classifier_in(files, configured_);
    if (!model) return model.error();
    classifier::flow_classifier names(*model);
    std::vector<double> scores;
    for (const labelled_example& example : tested) {
      const auto flows = decode_openings(example.bytes);
      const auto named = std::ranges::count_if(flows, [&](const auto& each) {
        return names.classify(each.view()).label == example.label;
      });
      scores.push_back(static_cast<double>(named) / static_cast<double>(flows.size()));
    }
    return scores;
  }

 private:
  using flows_by_name = std::map<std::string, std::vector<classifier::labelled_flow>>;

  static flows_by_name unnamed_flows(const classifier::classifier_model& model, examples taught) {
    classifier::flow_classifier names(model);
    flows_by_name out;
    for (std::size_t index = 0; index < taught.size(); ++index) {
      for (classifier::labelled_flow& each : decode_openings(taught[index].bytes)) {
        each.capture = std::to_string(index);
        if (!names.classify(each.view()).label) out[taught[index].label].push_back(std::move(each));
      }
    }
    return out;
  }

  std::vector<classifier::own_name> configured_;
};

}  // namespace

// The client's port is left out: it would make equal examples differ.
std::string encode_openings(std::span<const classifier::labelled_flow> flows) {
  classifier::model_writer writer;
  writer.put(openings_version);
  writer.put(static_cast<std::uint8_t>(flows.size()));
  for (const classifier::labelled_flow& each : flows) {
    writer.put(each.l4);
    writer.put(each.ports[1]);
    writer.put(static_cast<std::uint8_t>(each.opening.size()));
    for (const segment& part : each.opening) {
      writer.put(part.dir);
      writer.put(part.wire_size);
      writer.put_text(std::string(as_text(each.view().payload(part))));
    }
  }
  return std::string(as_text(std::move(writer).take()));
}

std::vector<classifier::labelled_flow> decode_openings(std::string_view bytes) {
  classifier::model_reader reader(as_bytes(bytes));
  if (reader.get<std::uint8_t>() != openings_version) return {};
  std::vector<classifier::labelled_flow> flows(reader.get<std::uint8_t>());
  for (classifier::labelled_flow& each : flows) {
    const auto l4 = reader.get<transport>();
    const auto port = reader.get<std::uint16_t>();
    const auto segments = reader.get<std::uint8_t>();
    if (l4 > transport::user_link || segments == 0) return {};
    for (std::uint32_t packet = 1; packet <= segments; ++packet) {
      segment part{.dir = reader.get<direction>(),
                   .wire_size = reader.get<std::uint32_t>(),
                   .packet = packet};
      const std::string payload = reader.get_text();
      if (part.dir > direction::server_to_client) return {};
      part.size = static_cast<std::uint32_t>(payload.size());
      each.append({l4, {&part, 1}, as_bytes(payload), {0, port}});
    }
  }
  if (!reader.good() || !reader.at_end() || flows.size() > max_example_flows) return {};
  return flows;
}

std::shared_ptr<const model_trainer> name_trainer(
    const std::shared_ptr<const classifier::classifier_model>& configured) {
  return std::make_shared<own_name_trainer>(configured ? configured->own_names
                                                       : std::vector<classifier::own_name>());
}

}  // namespace troupe::detail
