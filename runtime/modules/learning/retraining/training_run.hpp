#pragma once

#include <troupe/jobs.hpp>
#include <troupe/learning.hpp>
#include <troupe/models.hpp>
#include <troupe/retraining.hpp>
#include <troupe/store.hpp>

namespace troupe::retraining {

struct training_parts {
  retraining_settings settings;
  model_registry& registry;
  rollouts_handle& rollouts;
  durable_store store;
  const learning_handle& learning;
};

/// Takes one model from its feedback to a shadow, and returns what has happened in a line. That is empty if
/// the model has neither feedback nor a retrained version. A later run completes one that was cut off.
[[nodiscard]] result<std::string> retrain(const training_parts& parts, const job_run& job,
                                          const std::string& model, const model_trainer& trainer);

}  // namespace troupe::retraining
