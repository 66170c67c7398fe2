#include "runtime/apps/discovery/cli/session.hpp"

#include <troupe/support/text.hpp>
#include <troupe/support/unicode.hpp>

#include <algorithm>
#include <future>
#include <stdexcept>
#include <stop_token>

#include "actors/apps/packets/tally.hpp"
#include "runtime/apps/discovery/cli/packet_stream.hpp"
#include "runtime/apps/discovery/cli/refine_group.hpp"
#include "runtime/apps/discovery/cli/report/formatting.hpp"
#include "runtime/apps/discovery/models.hpp"
#include "runtime/apps/discovery/result_findings.hpp"
#include "runtime/cli/kept_findings.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/config/units.hpp"

namespace troupe::cli {
namespace {

time_point clock_now() { return std::chrono::steady_clock::now(); }

ingest_options options_of(const options& settings, const discovery_parameters& parameters) {
  ingest_options out;
  out.group_budget_bytes = settings.ingest.group_budget_bytes;
  out.group_budget_messages = settings.ingest.group_budget_messages;
  out.stream_budget_bytes = settings.ingest.stream_budget_bytes;
  out.message_limit_bytes = settings.ingest.message_limit_bytes;
  out.seed = parameters.seed;
  out.log = parameters.log;
  out.opens_layers = parameters.opens_layers;
  if (parameters.only_stages ==
      std::vector{stage_id::classifier}) {  // The memory of messages is free for flows.
    out.keeps_messages = false;
    out.groups_limit = out.flows_limit;
    out.opening_budget_bytes *= 2;
  }
  return out;
}

std::string list_of(const std::set<std::string>& names) {
  constexpr std::size_t shown = 12;
  std::string out;
  for (std::size_t index = 0; const auto& name : names) {
    if (index++ == shown) return out + " and " + std::to_string(names.size() - shown) + " more";
    out += (out.empty() ? "" : ", ") + name;
  }
  return out;
}

std::set<std::string> names_of(const std::vector<traffic_group_ptr>& groups) {
  std::set<std::string> out;
  for (const auto& group : groups) out.insert(group->name);
  return out;
}

// Returns the error of the first stage that failed, if one did.
error stage_failure(const discovery_result& result) {
  const auto failed =
      std::ranges::find(result.stages, stage_report::outcome::failed, &stage_report::state);
  if (failed == result.stages.end()) return {};
  return {errc::unavailable, missing_stage_reason(result, failed->stage)};
}

// Returns the error that explains why a group has no result at all. There is no error if the group
// has a result, or no payload to look at.
error no_result_error(const wire::group_result& answer) {
  if (!answer.outcome) return answer.outcome.error();
  const auto& result = *answer.outcome;
  if (result == nullptr || result->found != findings{}) return {};
  if (auto failure = stage_failure(*result)) return failure;
  return {errc::deadline_exceeded, "no stage had a result within " + duration_text(result->budget)};
}

}  // namespace

session::session(console& io, options settings, discovery_parameters parameters)
    : io_(io),
      settings_(std::move(settings)),
      parameters_(std::move(parameters)),
      hint_usage_(parameters_.hints, parameters_.signals),
      started_(clock_now()) {}

session::~session() = default;

exit_code session::run(const std::vector<std::string>& files, result_sink& sink) {
  return with_findings(settings_, io_, [&](const finding_reporter& report) {
    report_ = report;
    if (report) sink.report_findings_to(report);
    return process_inputs(files, sink);
  });
}

exit_code session::process_inputs(const std::vector<std::string>& files, result_sink& sink) {
  for (const auto& warning : detail::model_warnings(settings_)) print_error(io_, warning);
  const auto& interface_name = parameters_.live.interface;
  for (const auto& path : interface_name.empty() ? files : std::vector{interface_name}) {
    if (interrupted() || fatal_error_ || sink.abandoned()) break;
    process_input(path, sink);
  }
  node_.reset();
  if (sink.abandoned()) return exit_code::done;
  if (auto unwritten = sink.finish(counts_.done > 0 && !fatal_error_); unwritten && !fatal_error_) {
    fatal_error_ = std::move(unwritten);
  }
  if (sink.abandoned()) return exit_code::done;
  if (fatal_error_) {
    print_error(io_, fatal_error_.text);
    return exit_code::usage;
  }
  if (signal_.empty()) {
    for (const auto& text : hint_usage_.errors()) {
      ++counts_.rejected;
      print_error(io_, text);
    }
    return check_group_names();
  }
  print_error(io_, "stopped by " + signal_ + stop_position_ + "; " +
                       counted(counts_.done, "group") + " done before");
  return final_exit_code();
}

exit_code session::final_exit_code() const {
  const bool is_complete = counts_.rejected == 0 && counts_.timed_out == 0 && signal_.empty();
  if (counts_.done > 0) return is_complete ? exit_code::done : exit_code::some_rejected;
  return counts_.timed_out > 0 || !signal_.empty() ? exit_code::too_late : exit_code::bad_input;
}

// The input may lack their groups, --group may leave them out, or a signal may come before them.
void session::check_unrefined_formats() {
  if (!parameters_.stored) return;
  std::set<std::string> names;
  for (const stored_format& stored : *parameters_.stored)
    if (!refined_names_.contains(stored.group)) names.insert(stored.group);
  if (names.empty()) return;
  // Without any result, no file is replaced, and the exit code says why.
  if (!parameters_.replaces_stored || counts_.done == 0)
    return print_error(
        io_, "the result lacks these stored formats, so keep the old file: " + list_of(names));
  fatal_error_ = {
      errc::bad_config,
      "the file of --refine was not replaced, because the result lacks its formats of " +
          list_of(names) + "; name another --output"};
}

// A name that matches no group of any input is a mistake of the user. It is no mistake if only some
// of several inputs lack the group.
exit_code session::check_group_names() {
  if (group_names_.empty()) return final_exit_code();
  std::size_t unknown = 0;
  for (const auto& name : parameters_.groups) {
    const auto matches = [&](const auto& known) { return is_same_name(name, known); };
    if (std::any_of(group_names_.begin(), group_names_.end(), matches)) continue;
    ++unknown;
    print_error(io_,
                "--group " + name + ": there is no such group, there are " + list_of(group_names_));
  }
  if (unknown > 0 && unknown == parameters_.groups.size()) return exit_code::usage;
  counts_.rejected += unknown;
  return final_exit_code();
}

bool session::interrupted() {
  if (signal_.empty()) signal_ = io_.poll_signal().value_or("");
  return !signal_.empty();
}

void session::process_input(const std::string& path, result_sink& sink) {
  progress_line line(io_, started_);
  std::stop_source stop;
  const auto on_progress = [&](std::uint64_t done, std::uint64_t total) {
    if (interrupted()) stop.request_stop();
    line.show_reading(base_name(path), done, total, clock_now());
  };
  const auto limits = options_of(settings_, parameters_);
  // A large file may have more flows than fit into memory. They can be named in parts, like those of a stream.
  constexpr std::uint64_t large_file_bytes = 512U << 10U;
  const bool is_stream =
      !parameters_.live.interface.empty() || is_pipe(path) ||
      (sink.while_live() == live_output::flows && size_of_file(path) > large_file_bytes);
  const auto read = is_stream ? read_stream(path, limits, sink)
                              : read_capture(path, limits, on_progress, stop.get_token());
  if (fatal_error_) return;
  line.clear();
  if (read) return process_groups(path, *read, sink);
  if (!signal_.empty()) {
    stop_position_ = " before anything of " + input_name(path) + " could be used";
    return sink.reject(path, {errc::cancelled, "stopped by " + signal_ + stop_position_});
  }
  const auto& read_error = read.error();  // already names the input
  ++counts_.rejected;
  print_error(io_, read_error.text);
  sink.reject(path, read_error);
}

std::vector<traffic_group_ptr> session::select_groups(const ingest_result& input) {
  if (parameters_.groups.empty()) return input.groups;
  std::vector<traffic_group_ptr> out;
  for (const auto& group : input.groups) {
    group_names_.insert(group->name);
    const bool named =
        std::any_of(parameters_.groups.begin(), parameters_.groups.end(),
                    [&](const auto& name) { return is_same_name(name, group->name); });
    if (named) out.push_back(group);
  }
  return out;
}

// A stored format is for an inner group only if it names it. Unless --group has chosen, the user learns what is left out.
void session::drop_unwanted_layers(const std::string& path, std::vector<traffic_group_ptr>& groups,
                                   const result_sink& sink) {
  if (!parameters_.groups.empty() || (!parameters_.stored && sink.takes_inner_groups())) return;
  std::set<std::string> dropped;
  std::erase_if(groups, [&](const traffic_group_ptr& group) {
    const bool is_stored =
        parameters_.stored && sink.takes_inner_groups() &&
        std::ranges::count(*parameters_.stored, group->name, &stored_format::group) > 0;
    return group->layers.outer && !is_stored && dropped.insert(group->name).second;
  });
  if (!dropped.empty())
    print_error(io_, input_name(path) + ": --group chooses an inner group: " + list_of(dropped));
}

void session::process_groups(const std::string& path, const ingest_result& input,
                             result_sink& sink) {
  refined_names_.clear();  // of the interim reports
  ingest_result chosen{select_groups(input), input.report};
  drop_unwanted_layers(path, chosen.groups, sink);
  for (const auto& [kind, step] : parameters_.additions) {
    if (!step.prepare) continue;  // The example of a log would show what the step masks.
    std::erase_if(chosen.report.notes, [](const auto& note) { return note.starts_with("line "); });
  }
  troupe::error error;
  if (chosen.groups.empty() && !input.groups.empty()) {
    error = {errc::bad_input,
             "no group of that name; there are " + list_of(names_of(input.groups))};
  }
  if (!input.report.problem.empty()) error = {errc::bad_input, input.report.problem};
  if (fatal_error_ = sink.begin(path, chosen); fatal_error_) return;
  const auto answered = discover_groups(path, chosen.groups, sink);
  if (fatal_error_) return;
  if (!signal_.empty()) {
    const bool was_read = input.report.problem.empty();
    stop_position_ = (was_read ? " after " + std::to_string(answered) + " of " +
                                     counted(chosen.groups.size(), "group")
                               : " after reading " + byte_count(input.report.bytes)) +
                     " of " + input_name(path);
    error = {errc::cancelled, "stopped by " + signal_ + stop_position_};
  } else if (!input.report.problem.empty()) {
    ++counts_.rejected;
    print_error(io_, input_name(path) + ": " + input.report.problem);
  }
  report_unused(path, chosen, sink);
  if (!chosen.groups.empty()) check_unrefined_formats();
  sink.end(error);
}

std::size_t session::discover_groups(const std::string& path,
                                     const std::vector<traffic_group_ptr>& groups,
                                     result_sink& sink) {
  std::size_t answered = 0;
  for (const auto& whole_group : groups) {
    if (sink.abandoned()) break;
    const auto group = sink.unreported_part(whole_group);
    wire::group_result answer{group, discovery_result_ptr{}};
    if (interrupted()) {
      answer.outcome = error{errc::cancelled, "stopped by " + signal_};
    } else if (has_work(*group)) {
      answer = analyse_group(path, group, answered, groups.size(), parameters_.budget);
      if (fatal_error_) break;
    }
    const auto output_error = sink.add(answer);
    if (!signal_.empty()) continue;
    count_outcome(path, answer, output_error);
    ++answered;
  }
  return answered;
}

// Flows can be named even if the capture cut all their messages.
bool session::has_work(const traffic_group& group) const {
  const auto can_be_named = [](const flow& flow) {
    return !flow.opening.empty() || !flow.declared.name.empty();
  };
  return !group.messages.empty() ||
         (!parameters_.stored && std::ranges::any_of(group.flows, can_be_named));
}

void session::count_outcome(const std::string& path, const wire::group_result& answer,
                            const error& output_error) {
  hint_usage_.add(*answer.input);
  auto error = no_result_error(answer);
  if (!error) error = output_error;
  if (!error) {
    ++counts_.done;
    const auto inferred = *answer.outcome ? (*answer.outcome)->found.grammar : nullptr;
    if (inferred) hint_usage_.add(*inferred);
    if (const auto failure = *answer.outcome ? stage_failure(**answer.outcome) : troupe::error{}) {
      ++counts_.rejected;
      print_error(io_, input_name(path) + ": " + answer.input->name + ": " + failure.text);
    }
    return;
  }
  const bool is_timeout = error.code == errc::deadline_exceeded;
  ++(is_timeout ? counts_.timed_out : counts_.rejected);
  print_error(
      io_,
      input_name(path) + ": " + answer.input->name + ": " + error.text +
          (is_timeout && parameters_.only_stages.empty() ? "; allow more with --deadline" : ""));
}

// Input that belongs to no group counts as rejected. Messages that a group could not use (left out
// by sampling, or cut by the capture) do not count: the group still has its result.
void session::report_unused(const std::string& path, const ingest_result& input,
                            const result_sink& sink) {
  if (!input.report.rejected.empty() || !input.report.warnings.empty()) ++counts_.rejected;
  for (const std::string& warning : input.report.warnings)
    print_error(io_, concat({input_name(path), ": warning: ", warning}));
  if (sink.shows_unused()) return;
  ingest::tally unused;
  unused.add(input.report.rejected);
  for (const auto& group : input.groups) unused.add(group->unused);
  for (const auto& one : unused.records()) {
    print_error(io_, input_name(path) + ": not used: " + unused_text(one));
  }
}

wire::group_result session::analyse_group(const std::string& path, const traffic_group_ptr& group,
                                          std::size_t groups_done, std::size_t groups,
                                          duration budget) {
  traffic_group_ptr input = group;
  for (const auto& [kind, step] : parameters_.additions)
    if (step.prepare) input = step.prepare(input);
  if (!parameters_.hints.empty() || !parameters_.signals.empty()) {
    auto hinted = std::make_shared<traffic_group>(*input);
    hinted->hints =
        signals::field_hints_of(signals::stated_for(parameters_.signals, *input).signals);
    hinted->hints.insert(hinted->hints.begin(), parameters_.hints.begin(), parameters_.hints.end());
    input = std::move(hinted);
  }
  wire::group_result answer{input, discover_group(path, input, groups_done, groups, budget)};
  if (!answer.outcome) return answer;
  if (report_)
    detail::report_findings(*input, (*answer.outcome)->found, input->bytes != group->bytes,
                            report_);
  const time_point deadline =
      clock_now() + std::min<duration>(budget, std::chrono::hours(24)) - (*answer.outcome)->elapsed;
  for (const auto& [kind, step] : parameters_.additions) {
    const auto added = std::make_shared<std::promise<result<wire::addition>>>();
    auto pending = added->get_future();
    step.run({.original = group,
              .input = input,
              .answer = *answer.outcome,
              .deadline = deadline,
              .seed = parameters_.seed,
              .report = report_},
             [added](result<wire::addition> outcome) { added->set_value(std::move(outcome)); });
    answer.additions[kind] = detail::addition_or_missing(kind, pending.get());
  }
  return answer;
}

result<discovery_result_ptr> session::discover_group(const std::string& path,
                                                     const traffic_group_ptr& group,
                                                     std::size_t groups_done, std::size_t groups,
                                                     duration budget) {
  if (parameters_.stored) return refine(path, group, groups == 1);
  if (auto error = start_node()) {
    fatal_error_ = error;
    return error;
  }
  discovery_request request;
  request.input = group;
  request.mode = parameters_.mode;
  request.level = parameters_.level;
  request.budget = budget;
  request.seed = parameters_.seed;
  request.only_stages =
      group->messages.empty() ? std::vector{stage_id::classifier} : parameters_.only_stages;
  // Each file is processed once, and the reported times must be those of real work.
  request.use_cache = false;
  progress_line line(io_, started_);
  const auto started = clock_now();
  const auto pending = node_->discover(request);
  while (true) {
    const auto now = clock_now();
    if (auto outcome = pending.wait_until(now + std::chrono::milliseconds(100))) {
      return *std::move(outcome);
    }
    // Naming takes no long time, and the flows of a live stream would be lost.
    if (!group->messages.empty() && interrupted())
      return error{errc::cancelled, "stopped by " + signal_};
    line.show_discovery(base_name(path), groups_done, groups, group->name, now - started, budget,
                        now);
  }
}

result<discovery_result_ptr> session::refine(const std::string& path,
                                             const traffic_group_ptr& group, bool is_only_group) {
  auto outcome = refine_group(group, is_only_group, parameters_, [this] { return interrupted(); });
  if (!outcome) return outcome.error();
  auto& refined = *outcome;
  if (!refined.is_cut_short) refined_names_.insert(refined.stored_group);
  for (const auto& remark : refined.remarks)
    print_error(io_, input_name(path) + ": " + group->name + ": " + remark);
  return std::move(refined.result);
}

error session::start_node() {
  if (node_) return {};
  try {
    node_ = std::make_unique<discovery_node>(settings_);
    return {};
  } catch (const std::runtime_error& error) {
    return {errc::bad_config, error.what()};
  }
}

}  // namespace troupe::cli
