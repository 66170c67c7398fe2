#include "runtime/apps/detection/feedback/tree_trainer.hpp"

#include <troupe/detection.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <filesystem>

#include "actors/trees/stored_model.hpp"
#include "runtime/apps/detection/feedback/alert_finding.hpp"
#include "runtime/apps/detection/feedback/rehearsal.hpp"
#include "runtime/apps/detection/feedback/xgboost_library.hpp"

namespace troupe::detection {
namespace {

constexpr std::size_t rehearsed_rows = 4000;
// In rehearsed rows. All alerts together never weigh more than these do.
constexpr float judged_alert_weight = 20;

bool is_suspected(const flow_model& model, const feature_row& row) {
  return model.probability(row) >= model_threshold;
}

void add_training_row(boosting_task& task, const feature_row& row, float label, float weight) {
  for (const std::string& name : task.features) task.cells.push_back(row[*find_feature(name)]);
  task.labels.push_back(label);
  task.weights.push_back(weight);
}

class alert_trainer final : public model_trainer {
 public:
  alert_trainer(std::string name, std::string path, std::function<error()> start)
      : name_(std::move(name)), path_(std::move(path)), start_(std::move(start)) {}

  [[nodiscard]] bool can_read(const std::string& bytes) const override {
    return !decode_example_rows(bytes).empty();
  }

  [[nodiscard]] error prepare() const override { return start_(); }

  [[nodiscard]] result<model_files> own_files() const override {
    const result<std::string> text = tables::read_file(path_, trees::max_model_bytes, "a model");
    if (!text) return text.error();
    return model_files{{concat({name_, ".model"}), *text}};
  }

  [[nodiscard]] result<model_files> train(const model_files& base, examples taught) const override {
    const result<flow_model> model = read(base);
    if (!model) return model.error();
    if (!base.front().bytes.starts_with('{'))
      return error{errc::bad_input, "only a model in XGBoost's JSON can be retrained"};
    // Deep trees keep a correction narrow. A sure but wrong model has almost no curvature, so steps are bounded.
    boosting_task task{.name = name_,
                       .features = model->ensemble().content().feature_names,
                       .parameters = {{"tree_method", "exact"},
                                      {"max_depth", "6"},
                                      {"eta", "0.3"},
                                      {"min_child_weight", "0"},
                                      {"max_delta_step", "2"},
                                      {"scale_pos_weight", "1"},
                                      {"nthread", "1"}},
                       .trees = 30,
                       .base_model = base.front().bytes};
    for (const feature_row& row : rehearsal_rows(*model, rehearsed_rows, 1))
      add_training_row(task, row, model->probability(row).value(), 1);
    const float weight =
        std::min(judged_alert_weight, rehearsed_rows / static_cast<float>(taught.size()));
    for (const labelled_example& example : taught) {
      const std::vector<feature_row> rows = decode_example_rows(example.bytes);
      const float label = example.label == "right" ? 1 : 0;
      for (const feature_row& row : rows)
        add_training_row(task, row, label, weight / static_cast<float>(rows.size()));
    }
    return model_files{{concat({name_, ".model"}), xgboost_library().train(task)}};
  }

  [[nodiscard]] result<std::vector<double>> score(const model_files& files,
                                                  examples tested) const override {
    const result<flow_model> model = read(files);
    if (!model) return model.error();
    std::vector<double> scores;
    for (const labelled_example& example : tested) {
      // As in the vote, one flow is enough to support an alert.
      const bool supports =
          std::ranges::any_of(decode_example_rows(example.bytes),
                              [&](const feature_row& row) { return is_suspected(*model, row); });
      scores.push_back(supports == (example.label == "right") ? 1 : 0);
    }
    return scores;
  }

  // Suspected flows are few, so they are counted apart from the others.
  [[nodiscard]] result<double> forgotten(const model_files& base,
                                         const model_files& candidate) const override {
    const result<flow_model> before = read(base);
    const result<flow_model> after = read(candidate);
    if (!before || !after) return before ? after.error() : before.error();
    std::array<double, 2> rows{};
    std::array<double, 2> changed{};
    for (const feature_row& row : rehearsal_rows(*before, rehearsed_rows, 2)) {
      const bool was_suspected = is_suspected(*before, row);
      const std::size_t side = was_suspected ? 1 : 0;
      ++rows[side];
      if (is_suspected(*after, row) != was_suspected) ++changed[side];
    }
    return std::max(changed[0] / std::max(rows[0], 1.0), changed[1] / std::max(rows[1], 1.0));
  }

 private:
  [[nodiscard]] result<flow_model> read(const model_files& files) const {
    return flow_model::read(name_, trees::migrate_stored_model(files.at(0).bytes));
  }

  std::string name_;
  std::string path_;
  std::function<error()> start_;
};

}  // namespace

void add_tree_trainers(retraining_handle* retraining, const options& settings,
                       const std::function<error()>& start) {
  if (retraining == nullptr) return;
  const auto& keys = settings.of<detection_settings>();
  const auto folder = std::filesystem::path(settings.config_folder) / "models";
  for (const auto& [name, file] :
       {std::pair("ddos", keys.ddos_model), {"malware", keys.malware_model}})
    if (!file.empty())
      retraining->add_trainer(name, std::make_shared<alert_trainer>(name, folder / file, start));
}

}  // namespace troupe::detection
