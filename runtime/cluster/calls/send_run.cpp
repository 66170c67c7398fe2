#include "runtime/cluster/calls/send_run.hpp"

#include "actors/cluster/calls/incoming_sends.hpp"
#include "runtime/cluster/calls/arrived_call.hpp"
#include "runtime/cluster/calls/hop_spans.hpp"
#include "runtime/service/keys/local_keys.hpp"

namespace troupe::cluster {
namespace {

/// Only one of its sends is open at a time, so it needs no lock. Each is a call, whose response the sender's node waits for.
class send_run final : public std::enable_shared_from_this<send_run> {
 public:
  send_run(arrived_sends sends, series_callback done)
      : sends_(std::move(sends)), done_(std::move(done)) {}

  // A send may end before `begin_next` returns, which must not fill the stack.
  void go_on() {
    if (steps_++ > 0) return;
    do {
      begin_next();
    } while (--steps_ > 0);
  }

 private:
  /// The envelope of a send's content.
  struct open_send final : detail::remote_request {
    open_send(std::shared_ptr<send_run> its_run, detail::any_value its_content)
        : run(std::move(its_run)), content(std::move(its_content)) {}

    void on_release() const override { end({}); }
    [[nodiscard]] bool continues_batch() const override { return is_further; }
    // After a release, the sender's node hears no more of it.
    void end(const error& problem) const {
      if (!has_ended.exchange(true)) return run->end_send(problem);
      if (problem) run->service_->client->losses()->count(problem);
    }

    const std::shared_ptr<send_run> run;
    const detail::any_value content;
    const bool is_further = run->succeeded_ > 0;
    mutable std::atomic<bool> has_ended = false;
  };

  void begin_next() {
    const time_point now = service_->client->now();
    const int index = sends_.first + succeeded_;
    if (index == sends_.end || (succeeded_ > 0 && now > last_start_)) return finish(std::nullopt);
    const batched_send send = send_at(*sends_.columns, index);
    detail::any_result content = service_->decode_request(send.payload);
    if (!content) return finish(reply_to_unreadable(content.error()));
    detail::outgoing_request request{.content = *std::move(content),
                                     .deadline = now + common_.time,
                                     .id = {send.request_id},
                                     .trace = trace_in(send),
                                     .attributes = common_.attributes,
                                     .sent = now,
                                     .origin = common_.origin};
    cell_ ? call_actor(request) : call_service(std::move(request));
  }

  void call_actor(detail::outgoing_request& request) {
    auto open = detail::make_transient<open_send>(shared_from_this(), std::move(request.content));
    request.content = detail::enclose<detail::remote_request>(open->content, open);
    detail::key_callback respond = [open = std::move(open)](const detail::any_result& response) {
      open->end(response ? error() : response.error());
    };
    error problem;
    const detail::delivery outcome =
        cell_->keys().requests().call(*cell_, request, respond, problem);
    if (outcome == detail::delivery::left_to_cluster) finish(std::nullopt);
    if (outcome == detail::delivery::rejected) end_send(detail::not_run(std::move(problem)));
  }

  void call_service(detail::outgoing_request&& request) {
    auto respond = [run = shared_from_this(), outcome = watched_outcome(*service_, request)](
                       const detail::any_result& response) {
      outcome.record(response);
      run->end_send(response ? error() : response.error());
    };
    service_->client->send(std::move(request), std::move(respond));
  }

  void end_send(const error& problem) {
    if (problem)
      return finish(has_lost_receiver(problem) ? std::nullopt : std::optional(failure(problem)));
    if (++succeeded_ == 1 && sends_.begins_batch) allow_for_wait();
    go_on();
  }

  // Behind a standing queue, each batch would end with its first send.
  void allow_for_wait() {
    if (sends_.first + 1 == sends_.end) return;
    const time_point latest = last_start_ + batch_reply_time - std::chrono::seconds(1);
    last_start_ = std::min(latest, service_->client->now() + incoming_sends::max_batch_time);
  }

  // A send that its handler keeps must not keep the whole frame.
  void finish(std::optional<wire::Reply> failure) {
    const std::shared_ptr<const sends_in_common> frame = std::move(sends_.common);
    std::exchange(done_, {})(succeeded_, std::move(failure));
  }

  arrived_sends sends_;
  const sends_in_common& common_ = *sends_.common;
  const std::shared_ptr<const local_service> service_ = common_.service;
  const std::shared_ptr<detail::entity_cell> cell_ =
      service_->actors() ? service_->actors()->directory().find_or_add(std::string(sends_.key))
                         : nullptr;
  series_callback done_;
  time_point last_start_ = sends_.last_start;
  int succeeded_ = 0;
  std::atomic<int> steps_ = 0;  // that `go_on` has yet to finish
};

}  // namespace

void begin_sends(arrived_sends sends, series_callback done) {
  detail::make_transient<send_run>(std::move(sends), std::move(done))->go_on();
}

// To decode a send is code of the program.
void run_sends_of(std::shared_ptr<const local_service> service, const send_series& series,
                  series_callback done) {
  ordered_jobs& arrivals = *service->arrivals;
  const received_sends& received = *series.sends;
  const auto kept =
      std::make_shared<std::pair<sends_in_common, std::shared_ptr<const received_sends>>>(
          sends_in_common(std::move(service), received.call, series.time), series.sends);
  arrivals.run(std::bind_front(begin_sends,
                               arrived_sends{.common = {kept, &kept->first},
                                             .columns = &received.batch,
                                             .key = received.call.key(),
                                             .first = series.first,
                                             .end = count_of(received.batch),
                                             .last_start = series.last_start,
                                             .begins_batch = series.first == 0},
                               std::move(done)));
}

}  // namespace troupe::cluster
