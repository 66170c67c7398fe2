#include "chaos/check/state_trial.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <random>

namespace troupe::chaos {
namespace {

constexpr std::size_t compared_keys = 10;
// Keys get two or three, so that samples which undo each other still leave some state.
constexpr std::size_t state_writes = 25;
// The leases of killed nodes have to expire before their keys are served again.
constexpr duration max_takeover_time = std::chrono::seconds(30);

// Another process may write the members of an object in another order.
std::string comparable_text(const result<http_response>& response) {
  if (!response) return "no response";
  if (response->status >= 400) return fmt::format("status {}", response->status);
  const nlohmann::json body = nlohmann::json::parse(response->body, nullptr, false);
  return body.is_discarded() ? response->body : body.dump();
}

/// The part of `text` around its first difference from `other`.
std::string differing_part(const std::string& text, const std::string& other) {
  constexpr std::size_t margin = 60;
  const auto offset =
      static_cast<std::size_t>(std::ranges::mismatch(text, other).in1 - text.begin());
  const std::size_t begin = offset - std::min(offset, margin);
  return concat({begin > 0 ? "..." : "", text.substr(begin, 2 * margin),
                 text.size() > begin + 2 * margin ? "..." : ""});
}

class state_trial {
 public:
  state_trial(const checked_program& program, const scenario& played)
      : program_(program), played_(played), running_(program, played) {}

  fault_outcome play(std::size_t samples) {
    outcome_.report.phases.begin = clock_.now();
    const key_states empty = read_keys();
    write_keys(samples);
    const key_states written = read_keys();
    clock_.run_until(clock_.now() + std::chrono::seconds(1));  // It reveals a time in the response.
    if (read_keys() != written) {
      outcome_.report.reasons = {
          "state was not checked: two responses to --read differ without any fault; choose a "
          "request that changes nothing, and whose response has no time in it"};
    } else if (written == empty) {
      outcome_.report.reasons = {
          "state was not checked: the samples do not change the response to --read; choose samples "
          "that write, and a request that shows it"};
    } else {
      kill_and_compare(written);
    }
    outcome_.report.phases.end = clock_.now();
    return outcome_;
  }

 private:
  using key_states = std::vector<std::string>;

  void write_keys(std::size_t samples) {
    for (std::size_t index = 0; index < state_writes; ++index) {
      const result<http_response> response =
          running_.call("n1", running_.sample_request(index % samples, first_key_ + index % keys_));
      if (!response || response->status >= 400)
        running_.fail(fmt::format("{}: this sample got {} for a new key, without any fault",
                                  program_.samples[index % samples].origin,
                                  comparable_text(response)));
    }
  }

  [[nodiscard]] key_states read_keys() {
    const time_point end = clock_.now() + max_takeover_time;
    key_states states;
    while (states.size() < keys_) {
      const result<http_response> response =
          running_.call("n1", running_.read_request(first_key_ + states.size()));
      const bool is_final = response && response->status < 500 && response->status != 429;
      if (is_final || clock_.now() >= end) {
        states.push_back(comparable_text(response));
      } else {
        clock_.run_until(clock_.now() + std::chrono::milliseconds(200));
      }
    }
    return states;
  }

  void kill_and_compare(const key_states& written) {
    try {
      running_.kill_and_restart(played_);
      compare(written, read_keys());
    } catch (const std::runtime_error& failure) {
      if (program_.is_interrupted()) throw;
      violate(concat({"after the kill, ", without_output(failure)}));
    }
  }

  void compare(const key_states& written, const key_states& restored) {
    std::size_t kept = 0;
    for (std::size_t index = 0; index < keys_; ++index)
      kept += written[index] == restored[index] ? 1U : 0U;
    outcome_.callers_saw = fmt::format("{} of {} keys kept their state", kept, keys_);
    outcome_.report.verdict = run_verdict::pass;
    if (kept == keys_) return;
    const auto [before, after] = std::ranges::mismatch(written, restored);
    violate(fmt::format("a key gave {} before the kill, and {} after it",
                        differing_part(*before, *after), differing_part(*after, *before)));
  }

  void violate(const std::string& reason) {
    outcome_.report.verdict = run_verdict::fail;
    outcome_.report.reasons = {"state_kept: " + reason};
    outcome_.broken_rules = {"state_kept"};
  }

  const checked_program& program_;
  const scenario& played_;
  started_program running_;
  run_clock& clock_ = running_.world().clock();
  const std::size_t keys_ = running_.route().find('{') == std::string::npos ? 1 : compared_keys;
  // PostgreSQL still has the keys of earlier faults and checks.
  const std::uint64_t first_key_ = std::random_device()();
  fault_outcome outcome_{played_.name};
};

}  // namespace

fault_outcome compare_state_across_kill(const checked_program& program,
                                        const service_profile& profile, const scenario& played) {
  return state_trial(program, played).play(profile.samples);
}

}  // namespace troupe::chaos
