#include "runtime/apps/detection/cli/input_session.hpp"

#include <fmt/core.h>
#include <troupe/detection.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <filesystem>
#include <ostream>

#include "actors/apps/detection/network/home_network.hpp"
#include "actors/apps/detection/records/record_order.hpp"
#include "runtime/apps/detection/input/protocol_names.hpp"
#include "runtime/apps/discovery/cli/commands.hpp"
#include "runtime/apps/discovery/cli/progress_line.hpp"
#include "runtime/apps/discovery/cli/report/formatting.hpp"
#include "runtime/apps/discovery/models.hpp"

namespace troupe::detection {
namespace {

constexpr std::string_view flowless_files = "files without flows";

bool is_without_flows(const unused_input& unused) {
  return unused.reason == flowless_files || unused.reason.starts_with("events that are neither");
}

// One that has failed was reported already. One that was skipped is a loss only if it has a problem.
void count_unused_file(const std::string& name, const result<input_report>& file,
                       input_report& report) {
  if (file && !file->is_skipped) return;
  const bool is_loss = !file || !file->problem.empty();
  std::error_code problem;
  const std::uintmax_t bytes = is_loss ? std::filesystem::file_size(name, problem) : 0;
  report.bytes += problem ? 0 : bytes;
  report.unused_bytes += problem ? 0 : bytes;
  if (!file) return;
  const std::string reason = is_loss ? file->problem : std::string(flowless_files);
  const auto known = std::ranges::find(report.unused, reason, &unused_input::reason);
  if (known == report.unused.end()) return report.unused.push_back({reason, 1, 0, name});
  ++known->messages;
}

}  // namespace

error input_session::load(bool has_engines) {
  result<loaded_options> loaded = cli::load_settings(request_.settings, io_);
  if (!loaded) return loaded.error();
  cli::use_default_names(*loaded, io_);
  settings_ = std::move(loaded->values);
  result<std::vector<network>> ranges =
      home_network::parse(settings_.of<detection_settings>().home);
  if (!ranges) return ranges.error();
  home_ = *std::move(ranges);
  const result<time_zone> zone = time_zone::load(settings_.of<detection_settings>().time_zone);
  if (!zone) return zone.error();
  zone_ = *zone;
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
                                               const packet_sink& on_packet,
                                               const input_options& part) {
  cli::progress_line progress(io_, std::chrono::steady_clock::now());
  const auto catch_up = [&] {
    flows.flush();
    look_for_signal();
  };
  const bool prints_meanwhile = io_.out_is_terminal && (request_.format != "text" || name == "-");
  const auto show_progress = [&](std::uint64_t done, std::uint64_t total) {
    catch_up();
    if (!prints_meanwhile)
      progress.show_reading(name, done, total, std::chrono::steady_clock::now());
  };
  const input_options input{
      .on_record = [&](flow_record&& record) { pass_on(std::move(record), flows); },
      .on_packet = on_packet,
      .on_idle = catch_up,
      .name_protocol = namer_,
      .on_progress = show_progress,
      .stop = stop_.get_token(),
      .log = request_.log,
      .recording = part.recording,
      .skips_other_files = part.skips_other_files,
      .zone = zone_,
      .decimal_mark = request_.decimal_mark};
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

void input_session::ask_suricata(const std::string& name, bool is_in_folder) {
  if (request_.suricata.rules.empty()) return;
  if (!is_plain_capture(name)) {
    cli::print_error(
        io_,
        fmt::format(
            "{}: not given to Suricata, which needs a file in pcap or pcapng that is not packed",
            name));
    has_failure_ = has_failure_ || !is_in_folder;
    return;
  }
  result<suricata_outcome> outcome = run_suricata(request_.suricata, name, [this] {
    look_for_signal();
    return stop_.stop_requested();
  });
  if (!outcome)
    return report_losses(name, {.problem = "going on without Suricata: " + outcome.error().text});
  for (const std::string& warning : outcome->warnings)
    report_losses(name, {.problem = "Suricata: " + warning});
  std::ranges::move(outcome->alerts, std::back_inserter(alerts_));
  std::ranges::stable_sort(alerts_, std::greater{}, &flow_record::start);
}

void input_session::pass_on_alerts(traffic_time until, pipeline& flows) {
  for (; !alerts_.empty() && alerts_.back().start <= until; alerts_.pop_back())
    flows.add(std::move(alerts_.back()));
}

void input_session::pass_on(flow_record&& record, pipeline& flows) {
  pass_on_alerts(record.start, flows);
  flows.add(std::move(record));
}

void input_session::report_losses(const std::string& name, const input_report& report) {
  for (const unused_input& unused : report.unused)
    cli::print_error(
        io_, fmt::format("{}: {}: {}", name, is_without_flows(unused) ? "passed over" : "not used",
                         cli::unused_text(unused)));
  for (const std::string& note : report.notes)
    cli::print_error(io_, fmt::format("{}: {}", name, note));
  if (report.problem.empty()) return;
  cli::print_error(io_, fmt::format("{}: {}", name, report.problem));
  has_failure_ = true;
}

// Links to folders and hidden entries are left out, so that nothing is read in circles.
std::vector<std::string> input_session::files_in(const std::string& name) {
  namespace fs = std::filesystem;
  constexpr std::size_t max_files = 100'000;
  std::vector<std::string> files;
  std::error_code problem;
  for (fs::recursive_directory_iterator entry(name, problem);
       !problem && entry != fs::recursive_directory_iterator(); entry.increment(problem)) {
    std::error_code ignored;
    if (entry->path().filename().native().starts_with('.')) {
      entry.disable_recursion_pending();
    } else if (entry->is_regular_file(ignored) && entry->file_size(ignored) > 0) {
      files.push_back(entry->path());
    }
    if (files.size() > max_files) break;
  }
  if (problem || files.size() > max_files)
    report_losses(
        name,
        {.problem = concat({"not all of the folder is read: ",
                            problem ? problem.message() : "it has more than 100,000 files"})});
  std::ranges::sort(files);
  return files;
}

void input_session::add_input(const std::string& name, const result<input_report>& report,
                              bool needs_flows, std::optional<input_report>& sums) {
  if (!report) {
    cli::print_error(io_, report.error().text);
    has_failure_ = true;
    return;
  }
  if (report->is_skipped) return;
  report_losses(name, *report);
  if (report->records == 0 && needs_flows)
    cli::print_error(
        io_,
        fmt::format("{}: it has no flows of IP; `detect --baseline FILE` checks other messages",
                    name));
  if (!sums) sums = {.format = report->format};
  sums->packets += report->packets;
  sums->records += report->records;
  sums->bytes += report->bytes;
  sums->unused_bytes += report->unused_bytes;
  if (sums->problem.empty()) sums->problem = report->problem;
  has_result_ = true;
}

std::vector<std::pair<std::string, bool>> input_session::files_of(
    const std::vector<std::string>& names) {
  std::vector<std::pair<std::string, bool>> files;
  for (const std::string& name : names) {
    std::error_code ignored;
    if (request_.files.empty() || !std::filesystem::is_directory(name, ignored)) {
      files.emplace_back(name, false);
    } else {
      for (std::string& file : files_in(name)) files.emplace_back(std::move(file), true);
    }
  }
  return files;
}

void input_session::look_for_signal() {
  if (io_.poll_signal() || !io_.out) stop_.request_stop();
}

std::optional<input_report> input_session::read(const std::vector<std::string>& names,
                                                pipeline& flows, const packet_sink& on_packet) {
  const std::vector<std::pair<std::string, bool>> files = files_of(names);
  record_order recording([&](flow_record&& record) { pass_on(std::move(record), flows); });
  std::optional<input_report> sums;
  input_report rest;  // about the recording as a whole
  record_order* shared = files.size() > 1 ? &recording : nullptr;
  for (const auto& [name, is_found] : files) {
    if (stop_.stop_requested()) break;
    ask_suricata(name, is_found);
    // The alerts of all captures would not fit into memory. With a baseline, flows are not sorted.
    for (; shared != nullptr && !on_packet && !alerts_.empty(); alerts_.pop_back())
      recording.add({.flow = std::move(alerts_.back())});
    const result<input_report> report =
        read_input(name, flows, on_packet, {.recording = shared, .skips_other_files = is_found});
    count_unused_file(name, report, rest);
    add_input(name, report, !on_packet && !is_found, sums);
  }
  finish_recording(recording, {.on_idle = [this] { look_for_signal(); }, .stop = stop_.get_token()},
                   rest);
  pass_on_alerts(traffic_time::max(), flows);
  if (sums) {
    add_input(names.front(), rest, false, sums);
  } else if (files.empty() || !rest.unused.empty()) {
    rest.problem = "no file in it has flows; it needs captures, logs, tables or exports";
    report_losses(names.front(), rest);
  }
  return sums;
}

std::string shortfall_text(const input_report& sums) {
  if (sums.unused_bytes * 100 <= sums.bytes)
    return sums.problem.empty() ? ""
                                : "The input was not read to its end; the error stream says why.\n";
  const double ratio = static_cast<double>(sums.unused_bytes) / static_cast<double>(sums.bytes);
  return fmt::format("{} of the input was not used; the error stream says what and why.\n",
                     percent_text(std::min(ratio, 1.0), 1));
}

cli::exit_code input_session::outcome() const {
  if (!has_result_) return cli::exit_code::bad_input;
  return has_failure_ ? cli::exit_code::some_rejected : cli::exit_code::done;
}

}  // namespace troupe::detection
