#pragma once

#include <troupe/models.hpp>
#include <troupe/module.hpp>

#include <memory>

#include "actors/apps/discovery/pipeline/worker/stage_functions.hpp"
#include "messages/discovery/stage.hpp"
#include "runtime/apps/discovery/loaded_versions.hpp"

// Discovery's models as the registry sees them: how a version is loaded, run, warmed and compared.

namespace troupe::detail {

/// The configured model may be null. The others are noted in `loaded`.
[[nodiscard]] model_kind classifier_kind(
    const module_context& node,
    const std::shared_ptr<const classifier::classifier_model>& configured,
    const std::shared_ptr<loaded_versions>& loaded);
[[nodiscard]] model_kind grammar_kind(
    const module_context& node, const std::shared_ptr<const grammar::grammar_model>& configured,
    const std::shared_ptr<loaded_versions>& loaded);

/// A job for one stage that no request waits for.
[[nodiscard]] stage_job job_for(stage_id stage, traffic_group_ptr input,
                                std::shared_ptr<const traffic_statistics> statistics);

}  // namespace troupe::detail
