#include "runtime/apps/discovery/model_versions.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/mix.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

#include "runtime/apps/discovery/model_kinds.hpp"

namespace troupe::detail {
namespace {

using pinned_versions = std::array<std::string_view, model_stages.size()>;

result<pinned_versions> pins_in(std::string_view text) {
  pinned_versions pins;
  if (text == "best") pins.fill(text);
  for (std::string_view rest = text == "best" ? "" : text; !rest.empty();) {
    const std::string_view entry = rest.substr(0, rest.find(','));
    rest.remove_prefix(std::min(rest.size(), entry.size() + 1));
    const std::size_t sign = entry.find('=');
    const auto stage = std::ranges::find(model_stages, trimmed(entry.substr(0, sign)),
                                         [](stage_id each) { return to_string(each); });
    if (sign == std::string_view::npos || stage == model_stages.end()) {
      return error{errc::bad_input, concat({"the version '", clean_text(text.substr(0, 256)),
                                            "' is not written like classifier=2.0, grammar=best"})};
    }
    pins.at(static_cast<std::size_t>(stage - model_stages.begin())) =
        trimmed(entry.substr(sign + 1));
  }
  return pins;
}

}  // namespace

model_versions::model_versions(model_registry& registry, const module_context& node,
                               const node_parts& configured,
                               const std::shared_ptr<loaded_versions>& loaded)
    : choosers_{registry.add_kind(classifier_kind(node, configured.classifier, loaded)),
                registry.add_kind(grammar_kind(node, configured.grammar, loaded))},
      has_cache_(node.parts.settings.cache.enabled) {}

result<std::shared_ptr<model_calls>> model_versions::choose(
    const discovery_request& request) const {
  const result<pinned_versions> pins = pins_in(request.version);
  if (!pins) return pins.error();
  const auto mode = static_cast<std::uint8_t>(request.mode);
  const bool may_be_cached = has_cache_ && request.use_cache && request.input;
  const std::uint64_t content =
      may_be_cached ? mix(hash_of(*request.input).low ^ request.seed, mode + 1U) : 0;
  model_calls::choices chosen;
  for (std::size_t index = 0; index < chosen.size(); ++index) {
    auto choice = choosers_[index]({(*pins)[index], request.routing_key, request.id, request.budget,
                                    mode, content, request.pins_as_guest});
    if (!choice) {
      const model_calls abandoned(std::move(chosen), 0);
      return choice.error();
    }
    chosen[index] = *std::move(choice);
  }
  return std::make_shared<model_calls>(std::move(chosen), request.seed);
}

}  // namespace troupe::detail
