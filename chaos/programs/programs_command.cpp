#include "chaos/programs/programs_command.hpp"

#include <troupe/support/text.hpp>

#include <fmt/format.h>

#include <atomic>
#include <mutex>
#include <ostream>
#include <thread>

#include "chaos/programs/findings.hpp"
#include "chaos/programs/generator.hpp"
#include "chaos/programs/program_run.hpp"

namespace troupe::chaos::programs {
namespace {

std::string finding_line(const program_finding& finding) {
  return fmt::format(
      "  ! {}: {}{}\n", finding.broken.invariant, finding.broken.text,
      finding.known_name.empty() ? "" : concat({" (known as ", finding.known_name, ")"}));
}

/// Each job is a thread that takes one seed after another.
class program_search {
 public:
  program_search(const programs_request& request, std::ostream& out, std::ostream& err)
      : request_(request), out_(out), err_(err) {}

  [[nodiscard]] int run() {
    std::vector<std::jthread> jobs(request_.jobs);
    for (std::jthread& job : jobs) {
      job = std::jthread([this] {
        for (std::uint64_t index = next_++; index < request_.seeds; index = next_++)
          play(request_.first + index);
      });
    }
    jobs.clear();
    out_ << fmt::format("{} programs: {} passed, {} had only known failures, {} failed\n",
                        finished_, passed_, finished_ - passed_ - failed_, failed_.load());
    for (const auto& [name, seeds] : known_seeds_)
      out_ << fmt::format("  like the known failure {}: {}, such as seed {}\n", name, seeds.size(),
                          *seeds.begin());
    return failed_ == 0 ? 0 : 1;
  }

 private:
  [[nodiscard]] std::vector<program_finding> findings_in(const program& played) const {
    return findings_of(played, play_program(played), known_);
  }

  // A new failure must not shrink to a known one.
  [[nodiscard]] std::string shrunk_text(const program& played, program_finding failure) const {
    const program smallest = shrink_program(played, [&](const program& smaller) {
      for (const program_finding& finding : findings_in(smaller)) {
        if (finding.broken.invariant != failure.broken.invariant ||
            finding.known_name != failure.known_name)
          continue;
        failure = finding;
        return true;
      }
      return false;
    });
    return fmt::format("The smallest program that fails in this way:\n{}{}", describe(smallest),
                       finding_line(failure));
  }

  void play(std::uint64_t seed) {
    program played = draw_program(seed);
    if (request_.is_calm) played.troubles.clear();
    const std::vector<program_finding> findings = findings_in(played);
    const auto failure = std::ranges::find_if(findings, [this](const program_finding& finding) {
      return request_.reports_known || finding.known_name.empty();
    });
    const bool has_failed = failure != findings.end();
    std::string text = fmt::format("{}seed {}: {}\n", has_failed ? "FAIL " : "", seed,
                                   join(features_of(played), " "));
    if (request_.shows_programs) text += describe(played);
    for (const program_finding& finding : findings) text += finding_line(finding);
    if (has_failed && failed_++ < request_.max_shrunk) text += shrunk_text(played, *failure);
    count_and_print(seed, findings, has_failed || request_.shows_programs ? text + "\n" : "");
  }

  void count_and_print(std::uint64_t seed, const std::vector<program_finding>& findings,
                       const std::string& text) {
    const std::lock_guard hold(lock_);
    ++finished_;
    passed_ += findings.empty() ? 1U : 0U;
    for (const program_finding& finding : findings) {
      if (!finding.known_name.empty()) known_seeds_[finding.known_name].insert(seed);
    }
    if (request_.shows_progress) err_ << "\r\x1b[K";
    out_ << text << std::flush;
    if (request_.shows_progress && finished_ < request_.seeds)
      err_ << finished_ << " of " << request_.seeds << std::flush;
  }

  const programs_request& request_;
  std::ostream& out_;
  std::ostream& err_;
  const known_failure_list known_ = known_failures("programs");
  std::atomic<std::uint64_t> next_ = 0;
  std::atomic<std::uint64_t> failed_ = 0;
  std::mutex lock_;  // for the streams and the rest
  std::uint64_t finished_ = 0;
  std::uint64_t passed_ = 0;
  std::map<std::string, std::set<std::uint64_t>> known_seeds_;
};

}  // namespace

int programs_command(const programs_request& request, std::ostream& out, std::ostream& err) {
  return program_search(request, out, err).run();
}

}  // namespace troupe::chaos::programs
