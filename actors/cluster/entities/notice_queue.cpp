#include "actors/cluster/entities/notice_queue.hpp"

#include "actors/cluster/entities/key_rows.hpp"
#include "actors/cluster/entities/recorded_watches.hpp"

namespace troupe::cluster {
namespace {

constexpr std::size_t max_open_notices = 4096;
constexpr duration notice_time = std::chrono::minutes(1);

class notice_group final : public send_group {
 public:
  notice_group(local_actors& actors, const wire::Call& call, std::function<void()> on_undelivered)
      : actors_(actors),
        service_(call.service()),
        is_recorded_(call.identity().needs_watch()),
        on_undelivered_(std::move(on_undelivered)) {}

  [[nodiscard]] send_queue& sends() override { return sends_; }
  void end(std::size_t count, const error& problem) override {
    sends_.erase(sends_.begin(), sends_.begin() + static_cast<std::ptrdiff_t>(count));
    if (is_recorded_ && !ends_watch(problem)) return on_undelivered_();
    // A notice that nobody needs is no lost message.
    if (problem && !is_caused_by(failure_cause::ended_actor, problem))
      actors_.count_losses(service_, problem, count);
  }

 private:
  send_queue sends_;
  local_actors& actors_;
  const std::string service_;
  const bool is_recorded_;
  const std::function<void()> on_undelivered_;
};

bool is_same_watcher(const wire::Call& a, const wire::Call& b) {
  return a.key() == b.key() && a.service() == b.service() && a.target() == b.target() &&
         a.signature() == b.signature() && a.identity().watch() == b.identity().watch();
}

}  // namespace

void notice_queue::add(const wire::Watch& watch, const actor_down& down,
                       std::shared_ptr<void> counted, bool may_have_row) {
  const int index = std::min(static_cast<int>(down.reason), watch.notices_size() - 1);
  waiting_.push_back({watch.watcher(),
                      index < 0 ? context_.services.actors()->encode(down, watch.names_its_type())
                                : watch.notices(index),
                      std::move(counted)});
  if (!may_have_row) return;
  wire::Identity& identity = *waiting_.back().watcher.mutable_identity();
  identity.set_watch(watch_row(watch));
  identity.set_needs_watch(watch.recorded());
}

bool notice_queue::is_held() const {
  const wire::Member& self = members_.self().record;
  return self.state() == wire::Member::DOWN && !self.leaving();
}

void notice_queue::advance() {
  while (!waiting_.empty() && open_ < max_open_notices && !is_held()) {
    wire::Call call = waiting_.front().watcher;
    const auto group =
        std::make_shared<notice_group>(*context_.services.actors(), call, on_undelivered_);
    std::vector<std::shared_ptr<void>> counted;
    for (; !waiting_.empty() && counted.size() < max_batch_sends &&
           is_same_watcher(waiting_.front().watcher, call);
         waiting_.pop_front()) {
      group->sends().push_back({std::move(waiting_.front().payload)});
      counted.push_back(std::move(waiting_.front().counted));
    }
    open_ += counted.size();
    call.set_one_way(true);
    call.set_needs_state(true);
    call.set_remaining_ns(notice_time.count());
    set_origin(call, {.source = detail::call_origin::kind::send});
    start_({.call = std::move(call),
            .deadline = context_.now + notice_time,
            .done =
                [this, counted = std::move(counted)](const wire::Reply&) {
                  open_ -= counted.size();
                  advance();
                },
            .sends = group});
  }
}

}  // namespace troupe::cluster
