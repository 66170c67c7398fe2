#include "runtime/apps/discovery/model_calls.hpp"

#include <troupe/support/mix.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

#include "messages/discovery/chosen_models.hpp"
#include "runtime/apps/discovery/model_kinds.hpp"

namespace troupe::detail {
namespace {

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
void send_copy(const version_choice& chosen, stage_id stage, const traffic_group_ptr& input,
               std::uint64_t seed, const discovery_result& answer) {
  const bool has_result = stage == stage_id::classifier ? answer.found.protocol != nullptr
                                                        : answer.found.grammar != nullptr;
  if (!has_result || answer.partial || answer.fallback_used != fallback::none) return;
  stage_job job = job_for(stage, input, answer.found.stats);
  job.id = answer.id;
  job.mode = answer.mode;
  job.seed = seed;
  chosen.shadow(to_any(std::move(job)), to_any(stage_response{answer.found, {}, {}}));
}

}  // namespace

model_calls::model_calls(choices chosen, std::uint64_t seed)
    : chosen_(std::move(chosen)), seed_(seed) {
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

void model_calls::add(const traffic_group_ptr& input, const discovery_outcome& outcome) {
  for (std::size_t index = 0; outcome && index < chosen_.size(); ++index) {
    if (chosen_[index].shadow)
      send_copy(chosen_[index], model_stages[index], input, seed_, **outcome);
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

}  // namespace troupe::detail
