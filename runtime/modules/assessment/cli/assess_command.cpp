#include <CLI/CLI.hpp>
#include <troupe/support/enum_named.hpp>
#include <troupe/support/text.hpp>

#include <future>

#include "actors/assessment/assess.hpp"
#include "runtime/cli/kept_findings.hpp"
#include "runtime/config/units.hpp"
#include "runtime/modules/assessment/assessment_module.hpp"
#include "runtime/modules/assessment/cli/outline.hpp"
#include "runtime/modules/assessment/json_report.hpp"
#include "runtime/modules/assessment/steps.hpp"
#include "runtime/modules/discovery/cli/commands.hpp"
#include "runtime/modules/discovery/cli/discover_command.hpp"
#include "runtime/modules/discovery/cli/output.hpp"
#include "runtime/modules/discovery/cli/report/formatting.hpp"
#include "runtime/modules/discovery/cli/session.hpp"

namespace troupe::assessment {
namespace {

constexpr cli::exit_code threshold_reached{5};

struct assess_arguments {
  std::vector<std::string> files;
  std::vector<std::string> controls;
  cli::discovery_parameters parameters;
  cli::settings_request settings;
  std::string deadline = "60s";
  std::string format = "text";
  std::string target;
  std::string fail_on;
  bool assesses = false;  // in `discover`
  bool summarizes = false;
  bool shows_prompt = false;
};

/// `nullopt` if no summary is wanted.
result<std::optional<summary_writer>> writer_for(const assess_arguments& arguments,
                                                 const options& settings, cli::console& io) {
  if (!arguments.summarizes && !arguments.shows_prompt) return std::nullopt;
  summary_writer writer{.settings = settings.of<llm_settings>(),
                        .shows_prompt = arguments.shows_prompt};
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
         .name = group.input->name,
         .protocol = found.protocol ? found.protocol->overall.label.value_or("") : "",
         .is_log = group.input->l4 == transport::none,
         .assessment = assess(*group.input, found),
         .server = detail::finding_in(*group.input, {}, {}).target,
         .server_port = group.input->server_port});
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
  void report_findings_to(const detail::finding_reporter& report) override { keep_ = report; }
  error finish(bool /*has_results*/) override { return {}; }
  [[nodiscard]] bool abandoned() const override { return false; }

 private:
  void add_gap(const std::string& reason) {
    report_.gaps.push_back(concat({input_, ": ", reason}));
  }

  full_report& report_;
  std::optional<summary_writer> writer_;
  std::string input_;
  detail::finding_reporter keep_;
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
  const bool has_gaps = std::ranges::any_of(
      report.groups, [](const assessed_group& each) { return !each.assessment.gaps.empty(); });
  return has_gaps && of_session == cli::exit_code::done ? cli::exit_code::some_rejected
                                                        : of_session;
}

/// An error is one of usage.
result<cli::exit_code> run_assess(assess_arguments arguments, cli::console& io) {
  const auto budget = parse_duration(arguments.deadline);
  if (!budget || budget->count() <= 0)
    return error{errc::bad_config, "--deadline: expected a time such as 100ms, 5s or 2m"};
  auto settings = cli::load_settings(arguments.settings, io);
  if (!settings) return settings.error();
  cli::make_embedded(*settings);
  cli::use_default_names(*settings, io);
  if (auto problem = cli::use_active_versions(settings->values, io, {"classifier", "grammar"}))
    return problem;
  const auto& configured = settings->values.of<assessment_settings>().controls;
  arguments.controls.insert(arguments.controls.begin(), configured.begin(), configured.end());
  const auto controls = load_controls(arguments.controls);
  if (!controls) return controls.error();
  auto target = cli::output::open(arguments.target, arguments.files, io);
  if (!target) return target.error();
  const auto writer = writer_for(arguments, settings->values, io);
  if (!writer) return writer.error();

  arguments.parameters.budget = *budget;
  arguments.parameters.seed = settings->values.node.seed;
  full_report report{.controls = *controls};
  report_sink sink(report, *writer);
  const cli::exit_code code =
      cli::session(io, settings->values, arguments.parameters).run(arguments.files, sink);
  if (report.groups.empty() || code == cli::exit_code::usage) return code;
  target->stream_for("assessment", concat({".", arguments.format}))
      << rendered(report, arguments.format, io.width);
  target->end_part();
  if (const error problem = target->close(true); problem && !target->abandoned()) return problem;
  return exit_code_of(report, arguments.fail_on, code);
}

void add_summary_flags(CLI::App& command, assess_arguments& arguments) {
  command.add_flag("--summary", arguments.summarizes,
                   "Add a paragraph; with llm.url, by a language model");
  command.add_flag("--show-prompt", arguments.shows_prompt,
                   "Print what that model would get; send nothing");
}

void add_assess_command(cli::command_table& table) {
  const auto arguments = std::make_shared<assess_arguments>();
  CLI::App& command = *table.program.add_subcommand(
      "assess", "Report what captured traffic shows about its security");
  command.footer(concat(
      {"Examples:\n"
       "  troupe assess capture.pcap\n"
       "  troupe assess --summary --format html -o report.html capture.pcap\n"
       "  troupe assess --format sarif --fail-on high -o report.sarif *.pcap\n\n",
       cli::exit_codes_help, "\nWith --fail-on: 5 if a point has that severity or a higher one."}));
  cli::add_input_options(command, arguments->files, arguments->parameters.live,
                         arguments->parameters.log, arguments->settings);
  command.add_option("--format", arguments->format, "What to write")
      ->check(CLI::IsMember({"text", "json", "html", "sarif"}))
      ->capture_default_str();
  command.add_option("-o,--output", arguments->target, "Write there")->type_name("FILE");
  command.add_option("--fail-on", arguments->fail_on, "The lowest severity that fails")
      ->check(CLI::IsMember({"low", "medium", "high"}));
  command
      .add_option("--controls", arguments->controls, "Further controls, in YAML; may be repeated")
      ->type_name("FILE")
      ->allow_extra_args(false);
  command
      .add_option("--group", arguments->parameters.groups,
                  "Only this group, such as TCP/502; may be repeated")
      ->type_name("NAME")
      ->allow_extra_args(false);
  command.add_option("--deadline", arguments->deadline, "Time for the discovery of each group")
      ->type_name("TIME")
      ->capture_default_str();
  add_summary_flags(command, *arguments);
  cli::add_project_option(command, arguments->settings);
  cli::add_settings_options(command, arguments->settings);
  command.callback([arguments, &table] {
    table.chosen = [arguments](cli::console& io) {
      const auto code = run_assess(*arguments, io);
      if (!code) cli::print_error(io, code.error().text);
      return code ? *code : cli::exit_code::usage;
    };
  });
}

error add_discover_steps(const std::shared_ptr<assess_arguments>& arguments,
                         const options& settings, const cli::style& /*style*/, cli::console& io,
                         detail::addition_steps& steps) {
  const auto writer = writer_for(*arguments, settings, io);
  if (!writer) return writer.error();
  if (*writer)
    steps[wire::addition_kind::summary] = summary_step(
        **writer, [&io](const summary& written) { return to_text(outline_of(written), io.width); });
  if (!arguments->assesses) return {};
  const auto controls = load_controls(settings.of<assessment_settings>().controls);
  if (!controls) return controls.error();
  steps[wire::addition_kind::assessment] =
      assessment_step(*controls, [controls, &io](const assessed_group& group) {
        return to_text(outline_of(group, *controls), io.width);
      });
  return {};
}

void add_discover_flags(CLI::App& program) {
  const auto arguments = std::make_shared<assess_arguments>();
  CLI::App* const discover =
      cli::extend_discover(program, std::bind_front(add_discover_steps, arguments));
  if (discover == nullptr) return;
  discover->add_flag("--assess", arguments->assesses,
                     "Add an assessment of security, and mask secrets");
  add_summary_flags(*discover, *arguments);
}

}  // namespace
}  // namespace troupe::assessment

void troupe::assessment_commands(cli::command_table& program) {
  assessment::add_assess_command(program);
  assessment::add_discover_flags(program.program);
}
