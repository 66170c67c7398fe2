#pragma once

// Feedback on findings trains new versions of models. A program that lists `retraining_module()` links the
// target troupe::retraining; a module that only adds a trainer needs no library. docs/guides/retraining.md is the guide.
//
//   node.find_module<troupe::retraining_handle>().add_trainer("scorer", std::make_shared<my_trainer>());

#include <troupe/models.hpp>

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

namespace troupe {

/// The keys `retraining.*`.
struct retraining_settings {
  std::string calendar = "30 3 * * *";
  std::string key_file = {};  // a secret key of minisign without a password; it signs candidates
  double min_gain = 0.5;      // in held-out groups of findings, each of which scores 0 to 1
  double max_forgotten = 0.05;
  double shadow_percent = 100;
  std::uint32_t max_examples = 5000;  // for each model; the latest count
};

/// What one person has said about a finding.
struct training_feedback {
  std::optional<bool> is_right = {};  // `nullopt` for "duplicate" and "not worth it"
  std::string corrected_name = {};
};

struct labelled_example {
  std::string label;
  std::string bytes;  // the example of the finding, as it is in the store; it may be damaged

  friend bool operator==(const labelled_example&, const labelled_example&) = default;
};

/// Knows how one model learns. Which examples it sees, and what becomes of its result, is not its concern.
/// The job calls it on a thread that may block, one call at a time. An error or exception fails the job.
class model_trainer : public interface {
 public:
  using examples = std::span<const labelled_example>;

  /// The label that this feedback gives the example, or an empty text if it teaches nothing.
  [[nodiscard]] virtual std::string label_of(const training_feedback& feedback) const {
    if (!feedback.is_right) return {};
    return *feedback.is_right ? "right" : "wrong";
  }
  /// Examples that it cannot read are left out, and counted in the job's report.
  [[nodiscard]] virtual bool can_read(const std::string& /*bytes*/) const { return true; }
  /// Is called first in each run that has work, for a service that starts on demand.
  [[nodiscard]] virtual error prepare() const { return {}; }
  /// The files of the program's own version, which is not in the registry.
  [[nodiscard]] virtual result<model_files> own_files() const { return model_files(); }

  /// Returns `base` with what the examples add to it. Equal arguments must give equal files.
  [[nodiscard]] virtual result<model_files> train(const model_files& base,
                                                  examples taught) const = 0;
  /// For each example, from 0 if the model gets it wrong to 1 if it gets it right.
  [[nodiscard]] virtual result<std::vector<double>> score(const model_files& model,
                                                          examples tested) const = 0;
  /// The fraction of the answers of `base` that the candidate changes, on inputs without feedback.
  [[nodiscard]] virtual result<double> forgotten(const model_files& /*base*/,
                                                 const model_files& /*candidate*/) const {
    return 0.0;
  }
};

/// `node.find_module<retraining_handle>()`. Thread-safe.
class retraining_handle : public interface {
 public:
  /// From now on, judged findings with an example for `model` train it. The registry must serve it.
  /// Throws std::invalid_argument if the trainer is null or the model has one.
  virtual void add_trainer(const std::string& model,
                           std::shared_ptr<const model_trainer> trainer) = 0;
};

/// The module "retraining", with the job of that name. It needs "learning", "jobs" and "models".
[[nodiscard]] module_definition retraining_module();

}  // namespace troupe
