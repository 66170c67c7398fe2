#include "chaos/discovery/model/answer_model.hpp"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

namespace troupe::chaos {

namespace {

using outcome = stage_report::outcome;

bool needs(stage_id stage, stage_id other) {
  switch (stage) {
    case stage_id::grammar: return other == stage_id::statistics;
    case stage_id::parser:
    case stage_id::validator: return other == stage_id::grammar || other == stage_id::statistics;
    case stage_id::statistics:
    case stage_id::classifier: break;
  }
  return false;
}

bool is_wanted(stage_id stage, const discovery_request& request) {
  const auto& wanted = request.only_stages;
  return wanted.empty() || std::ranges::any_of(wanted, [stage](stage_id requested) {
           return requested == stage || needs(requested, stage);
         });
}

// Written anew on purpose: a model that shared code with the coordinator would share its mistakes.
bool has_findings(const findings& found, stage_id stage) {
  switch (stage) {
    case stage_id::statistics: return found.stats != nullptr;
    case stage_id::grammar: return found.grammar != nullptr;
    case stage_id::parser: return found.parse != nullptr;
    case stage_id::classifier: return found.protocol != nullptr;
    case stage_id::validator: return found.validity != nullptr;
  }
  return false;
}

std::string milliseconds(duration time) {
  return std::to_string(std::chrono::duration<double, std::milli>(time).count()) + " ms";
}

std::string check_identity(const discovery_request& request, const discovery_result& answer) {
  if (answer.id != request.id) return "the answer is named after another request";
  if (answer.trace != request.trace) return "the answer belongs to another trace";
  if (answer.mode != request.mode) return "the answer is of another mode";
  if (answer.group != request.input->name) return "the answer names another group";
  return {};
}

std::string check_times(const discovery_request& request, const discovery_result& answer,
                        const answer_circumstances& known) {
  if (answer.in_time != (answer.elapsed <= answer.budget)) {
    return "the answer says wrongly whether it is in time";
  }
  if (!known.clocks_agree) return {};
  if (answer.budget != request.budget) return "the answer names another budget";
  if (answer.elapsed > known.latency) return "the answer says that it took longer than it did";
  return {};
}

std::string check_stage(const stage_report& stage, const discovery_request& request,
                        const discovery_result& answer, bool clocks_agree) {
  const std::string name(to_string(stage.stage));
  const bool has_result = stage.state == outcome::done || stage.state == outcome::cut_short;
  if (stage.wanted != is_wanted(stage.stage, request)) {
    return name + " is reported as asked for, or not, and the request says the opposite";
  }
  if (!stage.wanted && has_result) return name + " has run though nobody asked for it";
  if (has_result != has_findings(answer.found, stage.stage)) {
    return has_result ? name + " is done, and has no findings" : name + " has findings of no run";
  }
  if (stage.reason.empty() != (stage.state == outcome::done)) {
    return name + " must give a reason exactly if it is not done";
  }
  const bool within = stage.started >= duration{0} && stage.elapsed >= duration{0} &&
                      stage.started + stage.elapsed <= answer.elapsed;
  if (has_result && !answer.from_cache && clocks_agree && !within) {
    return name + " has run from " + milliseconds(stage.started) + " to " +
           milliseconds(stage.started + stage.elapsed) + ", and the answer took " +
           milliseconds(answer.elapsed);
  }
  return {};
}

std::string check_stages(const discovery_request& request, const discovery_result& answer,
                         bool clocks_agree) {
  bool is_whole = true;
  if (answer.stages.size() != all_stages.size()) return "the answer does not report on each stage";
  for (std::size_t i = 0; i < all_stages.size(); ++i) {
    const auto& stage = answer.stages[i];
    if (stage.stage != all_stages[i]) return "the answer reports on its stages in another order";
    if (auto problem = check_stage(stage, request, answer, clocks_agree); !problem.empty()) {
      return problem;
    }
    is_whole = is_whole && (stage.state == outcome::done || !stage.wanted);
  }
  if (answer.partial == is_whole) return "the answer says wrongly whether it is partial";
  return {};
}

std::string check_origin(const discovery_request& request, const discovery_result& answer,
                         const answer_circumstances& known) {
  const auto used = answer.fallback_used;
  if ((used == fallback::none) != answer.fallback_why.empty()) {
    return "the answer must give a reason exactly if it is a fallback";
  }
  if (used != fallback::none &&
      std::ranges::find(request.fallbacks, used) == request.fallbacks.end()) {
    return "the answer is a fallback that was not asked for";
  }
  if (answer.partial && used != fallback::partial)
    return "a partial answer is not marked as fallback";
  if (used == fallback::cached && !answer.from_cache) return "a cached answer does not say so";
  if (answer.from_cache && !request.use_cache) return "the answer is cached, and must not be";
  if (!answer.from_cache && answer.age != duration{0})
    return "an answer without a cache has an age";
  // Redis keeps a value for whole milliseconds, and the rest counts as age.
  const auto max_age = known.input_known_for + known.max_added_age + std::chrono::milliseconds(1);
  if (answer.age < duration{0} || (known.clocks_agree && answer.age > max_age)) {
    return "a cached answer is older than the first request about its input";
  }
  return {};
}

}  // namespace

std::string find_contradiction(const discovery_request& request, const discovery_result& answer,
                               const answer_circumstances& known) {
  for (auto problem :
       {check_identity(request, answer), check_times(request, answer, known),
        check_stages(request, answer, known.clocks_agree), check_origin(request, answer, known)}) {
    if (!problem.empty()) return problem;
  }
  if (answer.confidence < 0 || answer.confidence > 1) return "the confidence is not from 0 to 1";
  return {};
}

duration time_without_work(const discovery_result& answer) {
  std::vector<std::pair<duration, duration>> work;
  for (const auto& stage : answer.stages) {
    if (stage.elapsed > duration{0})
      work.emplace_back(stage.started, stage.started + stage.elapsed);
  }
  std::ranges::sort(work);
  auto idle = answer.elapsed;
  duration end{0};
  for (const auto& [from, until] : work) {
    idle -= std::max<duration>(until - std::max(from, end), duration{0});
    end = std::max(end, until);
  }
  return idle;
}

}  // namespace troupe::chaos
