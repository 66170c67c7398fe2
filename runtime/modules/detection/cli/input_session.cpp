#include "runtime/modules/detection/cli/input_session.hpp"

#include <fmt/core.h>
#include <troupe/detection.hpp>

#include <ostream>

#include "runtime/modules/detection/input/protocol_names.hpp"
#include "runtime/modules/discovery/cli/commands.hpp"
#include "runtime/modules/discovery/cli/progress_line.hpp"
#include "runtime/modules/discovery/cli/report/formatting.hpp"
#include "runtime/modules/discovery/models.hpp"

namespace troupe::detection {

error input_session::load(bool has_engines) {
  result<loaded_options> loaded = cli::load_settings(request_.settings, io_);
  if (!loaded) return loaded.error();
  cli::use_default_names(*loaded, io_);
  settings_ = std::move(loaded->values);
  std::vector<std::string> models{"classifier"};
  if (has_engines) models.insert(models.end(), {"ddos", "malware", "forest"});
  if (has_engines && !settings_.of<detection_settings>().baseline.empty())
    models.emplace_back("grammar");
  if (error problem = cli::use_active_versions(settings_, io_, models)) return problem;
  for (const std::string& warning : detail::model_warnings(settings_))
    cli::print_error(io_, warning);
  const auto model = configured_classifier(settings_);
  if (!model) return model.error();
  namer_ = classifier_namer(*model);
  return {};
}

std::vector<std::vector<std::string>> input_session::recordings() const {
  if (request_.files.empty()) return {{request_.live.interface}};
  if (request_.is_one_recording) return {request_.files};
  std::vector<std::vector<std::string>> groups;
  groups.reserve(request_.files.size());
  for (const std::string& file : request_.files) groups.push_back({file});
  return groups;
}

result<input_report> input_session::read_input(const std::string& name, pipeline& flows,
                                               const packet_sink& on_packet) {
  cli::progress_line progress(io_, std::chrono::steady_clock::now());
  const auto catch_up = [&] {
    flows.flush();
    if (io_.poll_signal() || !io_.out) stop_.request_stop();
  };
  const bool prints_meanwhile = io_.out_is_terminal && (request_.format != "text" || name == "-");
  const auto show_progress = [&](std::uint64_t done, std::uint64_t total) {
    catch_up();
    if (!prints_meanwhile)
      progress.show_reading(name, done, total, std::chrono::steady_clock::now());
  };
  const input_options input{
      .on_record = [&](flow_record&& record) { flows.add(std::move(record)); },
      .on_packet = on_packet,
      .on_idle = catch_up,
      .name_protocol = namer_,
      .on_progress = show_progress,
      .stop = stop_.get_token(),
      .log = request_.log};
  if (!request_.files.empty()) return read_traffic(name, input);
  input_options live = input;
  live.wall_time = [] { return std::chrono::system_clock::now().time_since_epoch(); };
  live.on_idle = [&, has_greeted = false]() mutable {
    if (!std::exchange(has_greeted, true))
      cli::print_error(io_, fmt::format("watching {} until Ctrl-C", name));
    catch_up();
  };
  return watch_interface(name, request_.live.filter, live);
}

void input_session::report_losses(const std::string& name, const input_report& report) {
  for (const unused_input& unused : report.unused)
    cli::print_error(io_, fmt::format("{}: not used: {}", name, cli::unused_text(unused)));
  if (report.problem.empty()) return;
  cli::print_error(io_, fmt::format("{}: {}", name, report.problem));
  has_failure_ = true;
}

std::optional<input_report> input_session::read(const std::vector<std::string>& names,
                                                pipeline& flows, const packet_sink& on_packet) {
  std::optional<input_report> sums;
  for (const std::string& name : names) {
    if (stop_.stop_requested()) break;
    const result<input_report> report = read_input(name, flows, on_packet);
    if (!report) {
      cli::print_error(io_, report.error().text);
      has_failure_ = true;
      continue;
    }
    report_losses(name, *report);
    if (report->records == 0 && !on_packet)
      cli::print_error(
          io_,
          fmt::format("{}: it has no flows of IP; `detect --baseline FILE` checks other messages",
                      name));
    if (!sums) sums = {.format = report->format};
    sums->packets += report->packets;
    sums->records += report->records;
    has_result_ = true;
  }
  return sums;
}

cli::exit_code input_session::outcome() const {
  if (!has_result_) return cli::exit_code::bad_input;
  return has_failure_ ? cli::exit_code::some_rejected : cli::exit_code::done;
}

}  // namespace troupe::detection
