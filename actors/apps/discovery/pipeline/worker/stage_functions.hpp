#pragma once

#include <array>
#include <functional>
#include <memory>

#include <troupe/discovery/findings.hpp>
#include <troupe/discovery/request.hpp>
#include <troupe/discovery/work.hpp>

namespace troupe::classifier {
struct classifier_model;
}
namespace troupe::grammar {
struct grammar_model;
}

namespace troupe::worker {

/// The input of a stage. It does not depend on actors.
struct stage_input {
  const traffic_group& traffic;
  validation_level level = validation_level::standard;
  work_context context;
};

/// Computes one stage and adds its result to `found`. If the stage fails in an expected way, the
/// function returns an error and leaves `found` unchanged. An exception is a defect and ends the
/// worker. The function sets `cut_short` if the stop token ended the stage early.
using stage_function =
    std::function<error(const stage_input& input, findings& found, bool& cut_short)>;

/// One function for each of `all_stages`, in that order.
using stage_table = std::array<stage_function, all_stages.size()>;

/// Returns the stages that are used in production. Each model may be null; then its stage returns
/// `errc::classifier_failed` or `errc::grammar_failed`.
[[nodiscard]] stage_table make_stage_table(
    std::shared_ptr<const classifier::classifier_model> classifier,
    std::shared_ptr<const grammar::grammar_model> grammar);

}  // namespace troupe::worker
