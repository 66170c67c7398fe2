#include "runtime/modules/discovery/addition_runner.hpp"

#include <troupe/support/text.hpp>
#include <troupe/support/thread_pool.hpp>

#include <algorithm>
#include <array>
#include <optional>
#include <utility>
#include <vector>

namespace troupe::detail {
namespace {

constexpr std::uint32_t addition_threads = 2;
constexpr std::size_t max_results_in_additions = 256;

// These are in the order of the kinds.
constexpr std::array addition_options{&discovery_request::assess, &discovery_request::explain,
                                      &discovery_request::summary};
constexpr std::array addition_texts{&discovery_result::assessment, &discovery_result::explanation,
                                    &discovery_result::summary};

}  // namespace

/// A result that waits for its additions. The first call of `deliver` answers the caller.
class addition_runner::open_result {
 public:
  open_result(addition_request request, std::vector<wire::addition_kind> kinds, duration budget,
              callback done)
      : request_(std::move(request)),
        kinds_(std::move(kinds)),
        budget_(budget),
        done_(std::move(done)) {}

  [[nodiscard]] time_point due() const { return request_.deadline - budget_ / 20; }
  void set(discovery_outcome outcome) { request_.group.outcome = std::move(outcome); }

  [[nodiscard]] std::optional<std::pair<wire::addition_kind, addition_request>> next_step() {
    const std::lock_guard hold(lock_);
    const std::size_t finished = request_.group.additions.size();
    if (finished == kinds_.size()) return std::nullopt;
    addition_request step = request_;
    step.deadline = due();
    return std::pair{kinds_[finished], std::move(step)};
  }

  void add(wire::addition_kind kind, result<wire::addition> added) {
    const std::lock_guard hold(lock_);
    request_.group.additions.emplace(kind, addition_or_missing(kind, std::move(added)));
  }

  void deliver(time_point now, const char* why_missing) {
    for (const auto kind : kinds_) add(kind, error{errc::unavailable, why_missing});
    std::unique_lock hold(lock_);
    const callback done = std::exchange(done_, nullptr);
    if (!done) return;
    // The cache and other callers share the original.
    auto answer = std::make_shared<discovery_result>(**request_.group.outcome);
    for (auto& [kind, added] : request_.group.additions)
      (*answer).*addition_texts.at(static_cast<std::size_t>(kind)) = std::move(added.json);
    answer->budget = budget_;
    answer->elapsed = now - (request_.deadline - budget_);
    answer->in_time = answer->elapsed <= budget_;
    request_.original = request_.group.input = nullptr;  // A queue may hold this object for long.
    hold.unlock();
    done(discovery_result_ptr(std::move(answer)));
  }

 private:
  std::mutex lock_;
  addition_request request_;
  const std::vector<wire::addition_kind> kinds_;
  const duration budget_;
  callback done_;
};

addition_runner::addition_runner(std::shared_ptr<const addition_steps> steps,
                                 std::shared_ptr<const thread_clock> clock)
    : steps_(std::move(steps)), clock_(std::move(clock)) {}

result<addition_runner::callback> addition_runner::attach(
    discovery_request& request, std::shared_ptr<const model_calls> versions, callback done) {
  if (!request.input || troupe::check(*request.input)) return done;  // The dispatcher rejects it.
  const auto budget = std::clamp<duration>(request.budget, duration{0}, std::chrono::hours(24));
  addition_request work{
      request.input, {}, clock_->now() + budget, request.seed, std::move(versions)};
  std::vector<wire::addition_kind> kinds;
  for (std::size_t index = 0; index < addition_options.size(); ++index) {
    if (!(request.*addition_options.at(index))) continue;
    const auto step = steps_->find(static_cast<wire::addition_kind>(index));
    if (step == steps_->end()) {
      return error{errc::bad_input,
                   concat({"this node has no module that makes the ",
                           wire::addition_members.at(index), "; add assessment_module()"})};
    }
    kinds.push_back(step->first);
    if (!step->second.prepare) continue;
    request.input = step->second.prepare(request.input);
    request.budget = work.deadline - clock_->now();
  }
  work.group.input = request.input;
  auto open = std::make_shared<open_result>(std::move(work), std::move(kinds), budget, done);
  return callback([self = shared_from_this(), open = std::move(open),
                   done = std::move(done)](discovery_outcome outcome) {
    if (!outcome) return done(std::move(outcome));
    open->set(std::move(outcome));
    self->begin(open);
  });
}

void addition_runner::begin(const open_ptr& open) {
  std::unique_lock hold(lock_);
  const char* obstacle = nullptr;
  if (open_.size() >= max_results_in_additions) obstacle = "too many results are waiting";
  if (clock_->now() >= open->due()) obstacle = "no time was left";
  if (is_closed_) obstacle = "the node is stopping";
  if (obstacle != nullptr) {
    hold.unlock();
    return open->deliver(clock_->now(), obstacle);
  }
  // A simulation has one thread, and its time stands still during a step.
  if (!workers_ && clock_->may_wait()) {
    workers_ = std::make_shared<http::thread_pool>(addition_threads);
    timer_ = std::jthread(std::bind_front(&addition_runner::deliver_when_due, this));
  }
  open_.emplace(open->due(), open);
  changed_.notify_all();
  hold.unlock();
  post(open);
}

void addition_runner::post(const open_ptr& open) {
  if (!clock_->may_wait()) return run_next_step(open);
  const std::lock_guard hold(lock_);
  if (workers_) (void)workers_->post({[this, open] { run_next_step(open); }});
}

void addition_runner::run_next_step(const open_ptr& open) {
  const auto step = open->next_step();
  if (!step) {
    open->deliver(clock_->now(), "");
    const std::lock_guard hold(lock_);
    std::erase_if(open_, [&](const auto& entry) { return entry.second == open; });
    return changed_.notify_all();
  }
  const auto finish = [self = shared_from_this(), open,
                       kind = step->first](result<wire::addition> added) {
    open->add(kind, std::move(added));
    self->post(open);
  };
  try {
    steps_->at(step->first).run(step->second, finish);
  } catch (const std::exception& problem) {
    finish(error{errc::internal, problem.what()});
  }
}

void addition_runner::deliver_when_due(const std::stop_token& stop) {
  std::unique_lock hold(lock_);
  while (changed_.wait(hold, stop, [this] { return !open_.empty(); })) {
    const time_point due = open_.begin()->first;
    const auto has_changed = [&] { return open_.empty() || open_.begin()->first != due; };
    if (changed_.wait_for(hold, stop, due - clock_->now(), has_changed)) continue;
    const open_ptr open = open_.extract(open_.begin()).mapped();
    changed_.notify_all();
    hold.unlock();
    open->deliver(clock_->now(), "no time was left");
    hold.lock();
  }
}

void addition_runner::close(time_point until) {
  std::unique_lock hold(lock_);
  is_closed_ = true;
  if (workers_) changed_.wait_for(hold, until - clock_->now(), [this] { return open_.empty(); });
  const auto left = std::exchange(open_, {});
  const auto workers = std::exchange(workers_, nullptr);
  const std::jthread timer = std::move(timer_);
  hold.unlock();
  for (const auto& [due, open] : left) open->deliver(clock_->now(), "the node is stopping");
}

}  // namespace troupe::detail
