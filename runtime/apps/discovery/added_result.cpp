#include "runtime/apps/discovery/added_result.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>

namespace troupe::detail {
namespace {

// These are in the order of the kinds.
constexpr std::array addition_options{&discovery_request::assess, &discovery_request::explain,
                                      &discovery_request::summary};
constexpr std::array addition_texts{&discovery_result::assessment, &discovery_result::explanation,
                                    &discovery_result::summary};

/// A result that waits for its additions. Only the step whose turn it is has it.
struct open_result {
  addition_parts parts;
  time_point start;
  duration budget;
  outcome_callback done;
  std::vector<wire::addition_kind> kinds = {};
  addition_job job = {};
  std::map<addition_kind, result_addition> additions = {};
};

void deliver_with_additions(open_result& open) {
  // The cache and other callers share the original.
  auto answer = std::make_shared<discovery_result>(*open.job.request.answer);
  for (auto& [kind, added] : open.additions)
    (*answer).*addition_texts.at(static_cast<std::size_t>(kind)) = std::move(added.json);
  answer->budget = open.budget;
  answer->elapsed = open.parts.clock->now() - open.start;
  answer->in_time = answer->elapsed <= open.budget;
  open.done(discovery_result_ptr(std::move(answer)));
}

void run_next_addition(const std::shared_ptr<open_result>& open) {
  const std::size_t finished = open->additions.size();
  if (finished == open->kinds.size()) return deliver_with_additions(*open);
  const wire::addition_kind kind = open->kinds[finished];
  open->parts.steps->at(kind).run(open->job, [open, kind](result<wire::addition> added) {
    open->additions.emplace(kind, addition_or_missing(kind, std::move(added)));
    run_next_addition(open);
  });
}

}  // namespace

result<outcome_callback> with_additions(discovery_request& request, const addition_parts& parts,
                                        const outcome_callback& done) {
  if (!request.input || troupe::check(*request.input)) return done;  // The dispatcher rejects it.
  const auto budget = std::clamp<duration>(request.budget, duration{0}, std::chrono::hours(24));
  const auto open =
      std::make_shared<open_result>(open_result{parts, parts.clock->now(), budget, done});
  open->job = {.request = {.original = request.input,
                           .deadline = open->start + budget - budget / 20,
                           .seed = request.seed,
                           .report = parts.report},
               .versions = parts.versions,
               .caller = request.caller};
  for (std::size_t index = 0; index < addition_options.size(); ++index) {
    if (!(request.*addition_options.at(index))) continue;
    const auto step = parts.steps->find(static_cast<wire::addition_kind>(index));
    if (step == parts.steps->end()) {
      return error{errc::bad_input,
                   concat({"this node has no module that makes the ",
                           wire::addition_members.at(index), "; add assessment_module()"})};
    }
    open->kinds.push_back(step->first);
    if (!step->second.prepare) continue;
    request.input = step->second.prepare(request.input);
    request.budget = open->start + budget - parts.clock->now();
  }
  open->job.request.input = request.input;
  return outcome_callback([open](discovery_outcome outcome) {
    if (!outcome) return open->done(std::move(outcome));
    open->job.request.answer = *std::move(outcome);
    run_next_addition(open);
  });
}

}  // namespace troupe::detail
