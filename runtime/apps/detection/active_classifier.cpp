#include "runtime/apps/detection/active_classifier.hpp"

#include <fmt/core.h>

#include "messages/versions.hpp"

namespace troupe::detection {
namespace {

active_classifier next_classifier(const active_classifier& current, const active_model& active,
                                  const classifier_ptr& configured) {
  const auto without_version = [&](std::string problem) {
    return active_classifier{configured, std::string(configured_version), std::move(problem)};
  };
  if (!active && active.error().code == errc::unavailable)
    return {current.model, current.version, active.error().text};
  if (!active) return without_version(active.error().text);
  const std::optional<model_version>& stored = *active;
  if (!stored) return without_version({});
  if (stored->version == current.version) return {current.model, current.version};
  const result<classifier_ptr> model = classifier_version(stored->files, configured);
  if (!model) {
    return without_version(
        fmt::format("the active version {}: {}", stored->version, model.error().text));
  }
  return {*model, stored->version};
}

}  // namespace

followed_classifier follow_classifier(model_registry& registry, const classifier_ptr& configured,
                                      const logger& log) {
  auto followed = std::make_shared<published<active_classifier>>(
      active_classifier{configured, std::string(configured_version)});
  registry.follow("classifier", [followed, configured, log](const active_model& active) {
    const auto current = followed->get();
    const active_classifier next = next_classifier(*current, active, configured);
    followed->set(next);
    if (next.version != current->version) log.info("flows_named_by", {{"version", next.version}});
    if (!next.problem.empty() && next.problem != current->problem)
      log.error("model_not_loaded", {{"reason", next.problem}, {"in_use", next.version}});
  });
  return followed;
}

protocol_namer following_namer(const followed_classifier& followed) {
  return
      [followed, model = classifier_ptr(), namer = protocol_namer()](flow_record& record) mutable {
        if (const auto current = followed->get(); current->model != model) {
          model = current->model;
          namer = classifier_namer(model);
        }
        if (namer) namer(record);
      };
}

}  // namespace troupe::detection
