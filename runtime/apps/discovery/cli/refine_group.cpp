#include "runtime/apps/discovery/cli/refine_group.hpp"

#include <algorithm>
#include <chrono>
#include <future>
#include <stop_token>

#include <troupe/tables/saved_text.hpp>
#include "actors/apps/discovery/pipeline/formats/refine.hpp"
#include "actors/apps/discovery/pipeline/parser/parse_all.hpp"
#include "actors/files/input_file.hpp"

namespace troupe::cli {
namespace {

const stored_format* find_stored_format(const std::vector<stored_format>& stored,
                                        const std::string& group, bool is_only_group) {
  if (is_only_group && stored.size() == 1) return &stored.front();
  const auto found = std::find_if(stored.begin(), stored.end(),
                                  [&](const auto& one) { return one.group == group; });
  return found == stored.end() ? nullptr : &*found;
}

stage_report report_of(stage_id stage, duration started, duration elapsed, bool cut_short) {
  stage_report report;
  report.stage = stage;
  report.state = cut_short ? stage_report::outcome::cut_short : stage_report::outcome::done;
  if (cut_short) report.reason = "the deadline came";
  report.started = started;
  report.elapsed = elapsed;
  return report;
}

refined_group refine_and_parse(const stored_format& stored, const traffic_group& group,
                               const discovery_parameters& parameters,
                               const std::stop_token& stop) {
  const auto started = std::chrono::steady_clock::now();
  const work_context work{parameters.mode, parameters.seed, stop};
  auto refinement = formats::refine(stored.definition, group, work, *parameters.grammar);
  const auto refined_at = std::chrono::steady_clock::now();
  auto result = std::make_shared<discovery_result>();
  result->input = hash_of(group);
  result->group = group.name;
  result->mode = parameters.mode;
  auto grammar = std::make_shared<const format>(std::move(refinement.updated));
  auto parsed = std::make_shared<const parse_report>(parser::parse_all(*grammar, group, work));
  const auto ended = std::chrono::steady_clock::now();
  for (const auto stage : all_stages) {
    if (stage == stage_id::grammar) {
      result->stages.push_back(
          report_of(stage, duration(0), refined_at - started, grammar->cut_short));
    } else if (stage == stage_id::parser) {
      result->stages.push_back(
          report_of(stage, refined_at - started, ended - refined_at, parsed->cut_short));
    } else {
      stage_report skipped;
      skipped.stage = stage;
      skipped.reason = "not asked for: a stored format is refined";
      result->stages.push_back(std::move(skipped));
    }
  }
  result->confidence = grammar->confidence;
  result->partial = grammar->cut_short || parsed->cut_short;
  result->found.grammar = std::move(grammar);
  result->found.parse = std::move(parsed);
  result->budget = parameters.budget;
  result->elapsed = ended - started;
  result->in_time = result->elapsed <= parameters.budget;
  // A result is also partial if the stored format was.
  const bool is_cut_short = result->partial && stop.stop_requested();
  if (is_cut_short)
    refinement.remarks.emplace_back("cut short, so the format does not count as updated");
  return {std::move(result), std::move(refinement.remarks), stored.group, is_cut_short};
}

}  // namespace

result<std::vector<stored_format>> read_stored_formats(const std::string& path) {
  const auto text = ingest::read_text_input(path, std::size_t{256} << 20U, "a stored format");
  if (!text) return text.error();
  if (text->empty()) return error{errc::bad_input, path + ": is empty"};
  auto read = read_formats(*text);
  if (!read) read.error().text.insert(0, path + ": ");
  return read;
}

result<refined_group> refine_group(const traffic_group_ptr& group, bool is_only_group,
                                   const discovery_parameters& parameters,
                                   const std::function<bool()>& is_interrupted) {
  const auto* stored = find_stored_format(*parameters.stored, group->name, is_only_group);
  if (stored == nullptr)
    return error{errc::bad_input,
                 "no stored format is of this group; leave it out with --group, or discover it "
                 "without --refine"};
  std::stop_source stop;
  const auto deadline = std::chrono::steady_clock::now() + parameters.budget;
  auto pending = std::async(std::launch::async, [&, token = stop.get_token()] {
    return refine_and_parse(*stored, *group, parameters, token);
  });
  while (pending.wait_for(std::chrono::milliseconds(100)) != std::future_status::ready)
    if (is_interrupted() || std::chrono::steady_clock::now() >= deadline) stop.request_stop();
  return pending.get();
}

}  // namespace troupe::cli
