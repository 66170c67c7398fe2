// The module "retraining": the trainers of a node, and the job that runs them.

#include <troupe/module.hpp>
#include <troupe/personal_data.hpp>
#include <troupe/published.hpp>
#include <troupe/support/text.hpp>

#include "runtime/modules/learning/retraining/training_run.hpp"

namespace troupe::retraining {
namespace {

class trainers_module final : public node_module, public retraining_handle {
 public:
  explicit trainers_module(const module_context& node)
      : parts_{node.settings<retraining_settings>(), node.find<model_registry>(),
               node.find<rollouts_handle>(), node.find<durable_store>(),
               node.find<learning_handle>()},
        log_(node.parts.log) {
    try {
      node.find<jobs_handle>().schedule(
          parts_.settings.calendar, "retraining", [this](const job_run& job) { return run(job); },
          {.description = "Trains models on feedback, and starts a shadow of each better one",
           .is_needed = [this] { return parts_.learning.is_enabled() && !trainers().empty(); }});
    } catch (const std::invalid_argument& problem) {
      throw std::runtime_error(concat({"retraining.calendar: ", problem.what()}));
    }
  }

  void add_trainer(const std::string& model,
                   std::shared_ptr<const model_trainer> trainer) override {
    trainers_.update([&](trainer_table& all) {
      if (!trainer || !all.emplace(model, std::move(trainer)).second)
        throw std::invalid_argument(concat({"the model '", model, "' takes exactly one trainer"}));
    });
  }

 private:
  using trainer_table = std::map<std::string, std::shared_ptr<const model_trainer>>;

  [[nodiscard]] trainer_table trainers() const { return *trainers_.get(); }

  // A model that fails does not hold up the others. It comes first, because the history cuts its lines.
  error run(const job_run& job) {
    if (trainers().empty())
      return {errc::unavailable,
              "a shadow needs a node that serves the models; name it with --node"};
    std::vector<std::string> lines;
    errc code = errc::none;
    for (const auto& [model, trainer] : trainers()) {
      const result<std::string> outcome = retrain(parts_, job, model, *trainer);
      if (!outcome) code = outcome.error().code;
      if (outcome && outcome->empty()) continue;
      const std::string& text = outcome ? *outcome : outcome.error().text;
      log_.info("retraining_ended", {{"model", model}, {"outcome", text}});
      lines.insert(outcome ? lines.end() : lines.begin(), concat({model, ": ", text}));
    }
    if (code != errc::none) return {code, join(lines, "; ")};
    job.note(lines.empty() ? "no judged finding teaches a model" : join(lines, "; "));
    return {};
  }

  const training_parts parts_;
  const logger log_;
  published<trainer_table> trainers_;
};

}  // namespace
}  // namespace troupe::retraining

troupe::module_definition troupe::retraining_module() {
  using settings = retraining_settings;
  auto module =
      define_module<retraining::trainers_module>("retraining")
          .built_in()
          .needs("learning")
          .needs("jobs")
          .needs("models")
          .needs("rollouts")
          .needs("store")
          .keeps(
              {{.name = "retrained models",
                .medium = data_medium::unreachable,
                .holds = "weights and hashes that were learned from judged findings",
                .kept = "the job retraining offers a version without erased findings; promote it"}})
          .settings(
              {keys::text("retraining.calendar", &settings::calendar,
                          "when the job runs, on nodes with learning.enabled"),
               keys::text("retraining.key_file", &settings::key_file,
                          "secret key of minisign, without a password, that signs candidates"),
               keys::number("retraining.min_gain", &settings::min_gain, 0, 10'000,
                            "held-out groups of findings by which a candidate must be better"),
               keys::number("retraining.max_forgotten", &settings::max_forgotten, 0, 1,
                            "fraction of the earlier answers that a candidate may lose"),
               keys::number("retraining.shadow_percent", &settings::shadow_percent, 0.01, 100,
                            "share of the calls that are copied to a candidate"),
               keys::number(
                   "retraining.max_examples", &settings::max_examples, 2, 100'000,
                   "the latest judged findings that are used for one model, up to 64 MiB")});
  module.declaration().uses_store_on_demand = true;
  return module;
}
