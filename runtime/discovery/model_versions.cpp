#include "runtime/discovery/model_versions.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/mix.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

#include "messages/discovery/chosen_models.hpp"
#include "messages/discovery/stage.hpp"
#include "runtime/discovery/model_kinds.hpp"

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

chosen_models::branch branch_of(const version_choice& chosen) {
  const auto send = [client = chosen.client](stage_job job,
                                             std::function<void(result<stage_response>)> done) {
    outgoing_request request{.content = {},
                             .deadline = job.deadline,
                             .id = job.id,
                             .trace = job.trace,
                             .attributes = job.attributes};
    request.content = to_any(std::move(job));
    client->send(std::move(request), [done = std::move(done)](any_result response) {
      done(typed<stage_response>(std::move(response)));
    });
  };
  return {send, chosen.is_active};
}

call_figures figures_of(stage_id stage, const discovery_outcome& outcome) {
  if (!outcome) return {outcome.error().code, outcome.error().code == errc::deadline_exceeded};
  const discovery_result& answer = **outcome;
  call_figures out{.missed_deadline = !answer.in_time, .is_cached = answer.from_cache};
  const auto report = std::ranges::find(answer.stages, stage, &stage_report::stage);
  const auto state = report == answer.stages.end() ? stage_report::outcome::skipped : report->state;
  if (state == stage_report::outcome::failed) out.code = errc::internal;
  if (state == stage_report::outcome::late) out = {errc::deadline_exceeded, true};
  if (stage == stage_id::classifier && answer.found.protocol)
    out.confidence = answer.found.protocol->overall.confidence;
  if (stage == stage_id::grammar && answer.found.grammar)
    out.confidence = answer.found.grammar->confidence;
  return out;
}

// Only a complete result can be compared.
void send_copy(const version_choice& chosen, stage_id stage, const discovery_request& request,
               const discovery_result& answer) {
  const bool has_result = stage == stage_id::classifier ? answer.found.protocol != nullptr
                                                        : answer.found.grammar != nullptr;
  if (!has_result || answer.partial || answer.fallback_used != fallback::none) return;
  stage_job job = job_for(stage, request.input, answer.found.stats);
  job.id = answer.id;
  job.mode = answer.mode;
  job.seed = request.seed;
  chosen.shadow(to_any(std::move(job)), to_any(stage_response{answer.found, {}, {}}));
}

}  // namespace

model_calls::model_calls(choices chosen) : chosen_(std::move(chosen)) {
  if (std::ranges::all_of(chosen_, std::logical_not(), &version_choice::client)) return;
  chosen_models models;
  for (std::size_t index = 0; index < chosen_.size(); ++index) {
    if (!chosen_[index].client) continue;
    models.stages.at(static_cast<std::size_t>(model_stages[index])) = branch_of(chosen_[index]);
    models.fingerprint ^= mix(chosen_[index].fingerprint, index + 1);
  }
  models_ = std::make_shared<const chosen_models>(std::move(models));
}

std::string model_calls::text() const {
  return concat({to_string(model_stages[0]), "=", chosen_[0].version, ", ",
                 to_string(model_stages[1]), "=", chosen_[1].version});
}

void model_calls::apply_to(discovery_request& request) const {
  request.models = models_;
  // The cache of the active version is warm, and that of a new one is not.
  if (std::ranges::any_of(chosen_, &version_choice::is_evidence)) request.use_cache = false;
}

void model_calls::add(const discovery_request& request, const discovery_outcome& outcome) {
  for (std::size_t index = 0; outcome && index < chosen_.size(); ++index) {
    if (chosen_[index].shadow) send_copy(chosen_[index], model_stages[index], request, **outcome);
  }
  const std::lock_guard hold(lock_);
  for (std::size_t index = 0; index < chosen_.size(); ++index) {
    const call_figures part = figures_of(model_stages[index], outcome);
    call_figures& total = figures_[index];
    if (outcomes_ == 0) total = part;
    if (total.code == errc::none) total.code = part.code;
    total.missed_deadline |= part.missed_deadline;
    total.is_cached &= part.is_cached;
  }
  ++outcomes_;
}

void model_calls::finish() {
  const std::lock_guard hold(lock_);
  if (std::exchange(has_finished_, true)) return;
  for (std::size_t index = 0; index < chosen_.size(); ++index) {
    if (chosen_[index].finish)
      chosen_[index].finish(outcomes_ > 0 ? figures_[index] : call_figures{errc::cancelled});
  }
}

model_versions::model_versions(model_registry& registry, const module_context& node,
                               const node_parts& configured)
    : choosers_{registry.add_kind(classifier_kind(node, configured.classifier)),
                registry.add_kind(grammar_kind(node, configured.grammar))},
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
    auto choice = choosers_[index](
        {(*pins)[index], request.routing_key, request.id, request.budget, mode, content});
    if (!choice) {
      const model_calls abandoned(std::move(chosen));
      return choice.error();
    }
    chosen[index] = *std::move(choice);
  }
  return std::make_shared<model_calls>(std::move(chosen));
}

}  // namespace troupe::detail
