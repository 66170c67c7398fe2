#include <troupe/support/enum_named.hpp>
#include <troupe/support/text.hpp>

#include <future>

#include "actors/apps/assessment/assess.hpp"
#include "actors/apps/assessment/redaction.hpp"
#include "runtime/apps/assessment/assessment_module.hpp"
#include "runtime/apps/assessment/cli/outline.hpp"
#include "runtime/apps/assessment/json_report.hpp"
#include "runtime/apps/assessment/steps.hpp"
#include "runtime/apps/discovery/cli/commands.hpp"
#include "runtime/apps/discovery/cli/discover_command.hpp"
#include "runtime/apps/discovery/cli/report/formatting.hpp"
#include "runtime/apps/discovery/cli/session.hpp"
#include "runtime/cli/kept_findings.hpp"
#include "runtime/cli/output.hpp"
#include "runtime/config/units.hpp"

namespace troupe::assessment {
namespace {

constexpr cli::exit_code threshold_reached{5};

using cli::value_or_throw;

/// `nullopt` if no summary is wanted.
result<std::optional<summary_writer>> writer_for(const cli::invocation& call,
                                                 const options& settings, cli::console& io) {
  if (!call.has("--summary") && !call.has("--show-prompt")) return std::nullopt;
  summary_writer writer{.settings = settings.of<llm_settings>(),
                        .shows_prompt = call.has("--show-prompt")};
  if (writer.shows_prompt || writer.settings.url.empty()) return writer;
  const auto sender = start_chat_node(settings);
  if (!sender) return sender.error();
  writer.send = [send = *sender, &io](chat_request request, time_point deadline,
                                      chat_callback done) {
    if (io.err_is_terminal) cli::print_error(io, "waiting for the language model");
    send(std::move(request), deadline, std::move(done));
  };
  return writer;
}

/// Assesses each group as discovery finishes it.
class report_sink : public cli::result_sink {
 public:
  report_sink(full_report& report, std::optional<summary_writer> writer)
      : report_(report), writer_(std::move(writer)) {}

  error begin(const std::string& path, const ingest_result& input) override {
    input_ = cli::input_name(path);
    if (!input.report.problem.empty()) add_gap(input.report.problem);
    for (const unused_input& unused : input.report.rejected) add_gap(cli::unused_text(unused));
    return {};
  }

  error add(const wire::group_result& group) override {
    const discovery_result_ptr discovered = group.outcome ? *group.outcome : nullptr;
    if (!group.outcome) add_gap(concat({group.input->name, ": ", group.outcome.error().text}));
    const findings found = discovered ? discovered->found : findings{};
    report_.groups.push_back(
        {.input = input_,
         .name = redacted_name(*group.input),
         .protocol = found.protocol ? found.protocol->overall.label.value_or("") : "",
         .is_log = group.input->l4 == transport::none,
         .assessment = assess(*group.input, found),
         .server = finding_in(*group.input, {}, {}).target,
         .server_port = group.input->server_port,
         .is_inner = group.input->layers.outer != nullptr});
    report_points(*group.input, report_.groups.back().assessment, keep_);
    if (!writer_ || !group.outcome) return {};
    const auto written = std::make_shared<std::promise<summary>>();
    std::future<summary> pending = written->get_future();
    writer_->write(*group.input, found, report_.groups.back().assessment, time_point::max(),
                   [written](const summary& text) { written->set_value(text); });
    report_.groups.back().in_words = pending.get();
    return {};
  }

  void end(const error& problem) override {
    if (problem) add_gap(problem.text);
  }
  void reject(const std::string& /*path*/, const error& problem) override {
    report_.gaps.push_back(problem.text);
  }
  void report_findings_to(const finding_reporter& report) override { keep_ = report; }
  error finish(bool /*has_results*/) override { return {}; }
  [[nodiscard]] bool abandoned() const override { return false; }

 private:
  void add_gap(const std::string& reason) {
    report_.gaps.push_back(concat({input_, ": ", reason}));
  }

  full_report& report_;
  std::optional<summary_writer> writer_;
  std::string input_;
  finding_reporter keep_;
};

std::string rendered(const full_report& report, const std::string& form, std::size_t width) {
  if (form == "json") return json_text(report);
  if (form == "sarif") return sarif_text(report);
  return form == "html" ? to_html(outline_of(report)) : to_text(outline_of(report), width);
}

cli::exit_code exit_code_of(const full_report& report, const std::string& fail_on,
                            cli::exit_code of_session) {
  const auto threshold = enum_named(fail_on, all_severities);
  if (threshold && report.count([&](const point& each) { return each.level >= *threshold; }) > 0)
    return threshold_reached;
  // A pipeline must not take a sample of the traffic for all of it.
  // The bytes of an inner group are also in the group around it.
  const bool has_gaps = std::ranges::any_of(report.groups, [](const assessed_group& each) {
    return !each.assessment.gaps.empty() && !each.is_inner;
  });
  return has_gaps && of_session == cli::exit_code::done ? cli::exit_code::some_rejected
                                                        : of_session;
}

result<cli::exit_code> run_assess(cli::invocation& call, cli::console& io) {
  cli::require_input(call);
  const auto budget = parse_duration(call.value("--deadline"));
  if (!budget || budget->count() <= 0)
    return error{errc::bad_config, "--deadline: expected a time such as 100ms, 5s or 2m"};
  const options settings = cli::embedded_settings(call, io, {"classifier", "grammar"});
  std::vector<std::string> controls = settings.of<assessment_settings>().controls;
  std::ranges::copy(call.values("--controls"), std::back_inserter(controls));
  full_report report{.controls = value_or_throw(load_controls(controls))};
  auto target = value_or_throw(cli::output::open(call.value("--output"), call.values("file"), io));
  report_sink sink(report, value_or_throw(writer_for(call, settings, io)));

  cli::discovery_parameters parameters;
  parameters.budget = *budget;
  parameters.seed = settings.node.seed;
  parameters.live = cli::live_source_of(call);
  parameters.log = cli::log_options_of(call);
  parameters.opens_layers = !call.has("--no-layers");
  parameters.groups = call.values("--group");
  const cli::exit_code code = cli::session(io, settings, parameters).run(call.values("file"), sink);
  if (report.groups.empty() || code == cli::exit_code::usage) return code;
  target.stream_for("assessment", concat({".", call.format()}))
      << rendered(report, call.format(), io.width);
  target.end_part();
  if (const error problem = target.close(true); problem && !target.abandoned()) return problem;
  return exit_code_of(report, call.value("--fail-on"), code);
}

void add_discover_steps(const cli::invocation& call, const options& settings, cli::console& io,
                        detail::addition_steps& steps) {
  if (const auto writer = value_or_throw(writer_for(call, settings, io)))
    steps[wire::addition_kind::summary] = summary_step(
        *writer, [&io](const summary& written) { return to_text(outline_of(written), io.width); });
  if (!call.has("--assess")) return;
  const auto controls = value_or_throw(load_controls(settings.of<assessment_settings>().controls));
  steps[wire::addition_kind::assessment] =
      assessment_step(controls, [controls, &io](const assessed_group& group) {
        return to_text(outline_of(group, controls), io.width);
      });
}

}  // namespace
}  // namespace troupe::assessment

void troupe::assessment_commands(cli::command_table& program) {
  using namespace cli;
  const parameter_list in_words{
      flag("--summary", "Add a paragraph; with llm.url, by a language model"),
      flag("--show-prompt", "Print what that model would get; send nothing")};
  const parameter_list own{
      option("-o,--output", "FILE", "Write there"),
      option("--fail-on", "", "The lowest severity that fails").among({"low", "medium", "high"}),
      option("--controls", "FILE", "Further controls, in YAML; may be repeated").repeated(),
      option("--group", "NAME", "Only this group, such as TCP/502; may be repeated").repeated(),
      option("--deadline", "TIME", "Time for the discovery of each group").or_else("60s"),
      project_option()};
  program.add(
      {.notes = concat(
           {exit_codes_help, "\nWith --fail-on: 5 if a point has that severity or a higher one."}),
       .formats = {"text", "json", "html", "sarif"},
       .reads_settings = true},
      "assess", "Report what captured traffic shows about its security",
      "  troupe assess capture.pcap\n"
      "  troupe assess --summary --format html -o report.html capture.pcap\n"
      "  troupe assess --format sarif --fail-on high -o report.sarif *.pcap",
      joined({input_parameters(), own, in_words}), assessment::run_assess);
  extend_discover(
      program,
      joined({{flag("--assess", "Add an assessment of security, and mask secrets")}, in_words}),
      assessment::add_discover_steps);
}
