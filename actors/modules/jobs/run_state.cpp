#include "actors/modules/jobs/run_state.hpp"

#include <troupe/support/text.hpp>

#include "messages/versions.hpp"

namespace troupe::jobs {

std::optional<std::int64_t> run_state::open_run(const calendar& times, const job_options& rules,
                                                std::int64_t now_ms) {
  if (open_ms != 0 || now_ms < next_ms) return std::nullopt;
  const std::int64_t first_ms = next_ms;
  const std::deque<std::int64_t> due =
      times.latest_between(first_ms, now_ms, rules.missed == missed_runs::run_all ? 100 : 1);
  // There is none if the rules of the time zone have changed meanwhile.
  const std::int64_t chosen_ms = due.empty() ? first_ms : due.front();
  next_ms = times.next_after(chosen_ms);
  if (rules.missed == missed_runs::skip && now_ms - chosen_ms > whole_ms(rules.max_delay))
    return first_ms;
  open_ms = chosen_ms;
  retry_ms = now_ms;
  attempts = 0;
  return chosen_ms == first_ms ? std::nullopt : std::optional(first_ms);
}

bool run_state::begin_attempt(std::int64_t now_ms) noexcept {
  if (open_ms == 0 || now_ms < retry_ms) return false;
  ++attempts;
  return true;
}

void run_state::end_attempt(bool has_succeeded, const job_options& rules, std::int64_t now_ms) {
  if (has_succeeded || attempts > rules.retries) {
    open_ms = 0;
    return count_run(has_succeeded, now_ms);
  }
  const std::int64_t backoff_ms = whole_ms(rules.backoff)
                                  << std::max<std::int64_t>(attempts - 1, 0);
  retry_ms = now_ms + std::min(backoff_ms, whole_ms(std::chrono::days(1)));
}

void run_state::count_run(bool has_succeeded, std::int64_t now_ms) noexcept {
  failed_runs = has_succeeded ? 0 : failed_runs + 1;
  if (has_succeeded) last_success_ms = now_ms;
}

error check_job(const std::string& name, const job_options& rules) {
  using std::chrono::days;
  using std::chrono::seconds;
  if (!is_plain_file_name(name))
    return {errc::bad_input, concat({"that is no name of a job: ", plain_name_rule})};
  for (const auto& [holds, rule] :
       {std::pair{rules.description.size() <= 200, "description has at most 200 bytes"},
        {rules.retries <= 20, "retries is at most 20"},
        {rules.backoff >= seconds(0) && rules.backoff <= days(1), "backoff is 0 to 24 h"},
        {rules.max_delay >= seconds(2), "max_delay is at least 2 s"},
        {rules.max_time >= seconds(1) && rules.max_time <= days(30),
         "max_time is 1 s to 30 days"}}) {
    if (!holds) return {errc::bad_input, rule};
  }
  return {};
}

}  // namespace troupe::jobs
