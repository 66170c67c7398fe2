#include "runtime/apps/discovery/added_rules.hpp"

#include "actors/apps/discovery/pipeline/validator/validator.hpp"
#include "messages/discovery/chosen_models.hpp"

namespace troupe::detail {

void added_rules::set(std::shared_ptr<const message_rules> rules) { rules_.set(std::move(rules)); }

std::shared_ptr<const message_rules> added_rules::for_level(validation_level level) const {
  if (level != validation_level::enterprise) return nullptr;
  return *rules_.get();
}

std::shared_ptr<const worker::stage_table> added_rules::extend(worker::stage_table stages) const {
  worker::stage_function& stage = stages[static_cast<std::size_t>(stage_id::validator)];
  stage = [self = shared_from_this(), plain = stage](const worker::stage_input& input,
                                                     findings& found, bool& cut_short) -> error {
    const auto rules = self->for_level(input.level);
    if (!rules || !found.grammar) return plain(input, found, cut_short);
    found.validity = std::make_shared<const validation>(
        validator::validate(*found.grammar, input.traffic, input.level, input.context, *rules));
    cut_short = found.validity->cut_short;
    return {};
  };
  return std::make_shared<const worker::stage_table>(std::move(stages));
}

void added_rules::add_fingerprint(discovery_request& request) const {
  const auto rules = for_level(request.level);
  if (!rules) return;
  chosen_models models = request.models ? *request.models : chosen_models{};
  models.fingerprint ^= rules->fingerprint;
  request.models = std::make_shared<const chosen_models>(std::move(models));
}

}  // namespace troupe::detail
