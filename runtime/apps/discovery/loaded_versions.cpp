#include "runtime/apps/discovery/loaded_versions.hpp"

#include <troupe/support/text.hpp>

namespace troupe::detail {

void loaded_versions::add(const std::string& worker_path, std::weak_ptr<const void> model) {
  by_worker_.update([&](auto& models) {
    std::erase_if(models, [](const auto& entry) { return entry.second.expired(); });
    models[worker_path] = std::move(model);
  });
}

void loaded_versions::apply(const model_calls& calls,
                            explanation::explanation_context& context) const {
  static_assert(model_stages == std::array{stage_id::classifier, stage_id::grammar});
  const auto& [names, formats] = calls.chosen();
  if (names.client) {
    context.classifier = std::static_pointer_cast<const classifier::classifier_model>(
        find(stage_id::classifier, names.version));
  }
  if (formats.client) {
    context.grammar = std::static_pointer_cast<const grammar::grammar_model>(
        find(stage_id::grammar, formats.version));
  }
}

std::shared_ptr<const void> loaded_versions::find(stage_id stage, std::string_view version) const {
  const std::string service = concat({"/", to_string(stage), "@", version, "/"});
  const auto models = by_worker_.get();
  for (const auto& [path, model] : *models)
    if (path.find(service) != std::string::npos && !model.expired()) return model.lock();
  return nullptr;
}

}  // namespace troupe::detail
