#include <fstream>
#include <iomanip>
#include <ostream>

#include <troupe/support/clean_lines.hpp>
#include "chaos/cli/commands.hpp"

// Functions that the commands for playing scenarios share.

namespace troupe::chaos {

namespace {

std::string painted(run_verdict verdict, bool colors) {
  const std::string name(to_string(verdict));
  if (!colors) return name;
  const auto* color = verdict == run_verdict::pass   ? "32"
                      : verdict == run_verdict::fail ? "31"
                                                     : "33";
  return std::string("\033[1;") + color + "m" + name + "\033[0m";
}

}  // namespace

exit_status status_of(run_verdict verdict) noexcept {
  switch (verdict) {
    case run_verdict::pass: return 0;
    case run_verdict::fail: return 1;
    case run_verdict::inconclusive: break;
  }
  return 3;
}

exit_status usage_error(terminal& terminal, const std::string& message) {
  terminal.err << "troupe-chaos: " << clean_lines(message) << '\n';
  return 2;
}

std::filesystem::path find_scenario(const std::string& name_or_file, const terminal& terminal) {
  const std::filesystem::path as_file(name_or_file);
  if (std::filesystem::is_regular_file(as_file)) return as_file;
  const auto shipped = terminal.scenarios / (name_or_file + ".yaml");
  return std::filesystem::exists(shipped) ? shipped : as_file;
}

void summarize(const scenario& scenario, const run_options& options, const run_result& result,
               const run_result* control, terminal& terminal) {
  const auto& report = result.report;
  auto& out = terminal.out;
  out << painted(report.verdict, terminal.colors) << "  " << scenario.name << ", seed "
      << options.seed << '\n'
      << "  " << scenario.about << "\n\n";
  for (const auto& reason : report.reasons) out << "  ! " << clean_lines(reason) << '\n';
  if (!report.reasons.empty()) out << '\n';
  out << std::fixed << std::setprecision(1) << "  requests   " << report.accepted
      << ", exactly one answer " << report.answered_once << ", good " << report.good
      << ", after the deadline " << report.late << '\n'
      << "  outcomes  ";
  for (const auto& [name, times] : report.outcomes) out << ' ' << name << ' ' << times;
  if (report.items > 0)
    out << "\n  items      " << report.items << ", exactly one effect " << report.items_once;
  out << "\n  good       " << 100 * report.good_during << " % while disturbed";
  if (control != nullptr) out << ", " << 100 * control->report.good_during << " % without faults";
  out << "\n  faults    ";
  for (const auto& [name, times] : report.faults) out << ' ' << name << ' ' << times;
  out << "\n  restarts   " << report.restarts << "; from a death to the next good answer p50 "
      << in_milliseconds(report.recovery_p50) << " ms, p99 " << in_milliseconds(report.recovery_p99)
      << " ms\n  steady     " << in_milliseconds(report.steady_after)
      << " ms after the last fault\n"
      << "  run        " << result.simulated_seconds << " s in " << std::setprecision(2)
      << result.real_seconds << " s, " << result.events << " events\n";
}

bool write_page(const std::string& file, const std::string& page, terminal& terminal) {
  std::ofstream stream(file, std::ios::binary);
  stream << page;
  stream.flush();
  if (!stream) terminal.err << "troupe-chaos: " << clean_text(file) << ": cannot be written\n";
  return static_cast<bool>(stream);
}

}  // namespace troupe::chaos
