#include "runtime/cluster/calls/stream_server.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/cluster/calls/send_stream.hpp"
#include "runtime/cluster/calls/arrived_call.hpp"
#include "runtime/cluster/calls/hop_spans.hpp"
#include "runtime/cluster/calls/send_run.hpp"
#include "runtime/cluster/transport/link_set.hpp"
#include "runtime/service/keys/local_keys.hpp"

namespace troupe::cluster {
namespace {

constexpr std::size_t max_arriving_messages = 16;  // of the largest size

/// The envelope of a send in a mailbox.
class streamed_request final : public detail::remote_request {
 public:
  struct place {
    std::uint64_t number = 0;
    std::uint64_t read_outcomes = 0;
    std::uint64_t receiver = 0;
  };

  streamed_request(std::shared_ptr<served_stream> stream, place its_place,
                   detail::any_value content)
      : stream_(std::move(stream)), place_(its_place), content_(std::move(content)) {}
  // NOLINTNEXTLINE(bugprone-exception-escape): only if memory runs out
  ~streamed_request() override {
    if (is_returned_) stream_->flush_soon();
    if (!has_ended_) stream_->succeed(place_.number, 1);
  }
  streamed_request(const streamed_request&) = delete;
  streamed_request& operator=(const streamed_request&) = delete;

  [[nodiscard]] const detail::any_value& content() const noexcept { return content_; }

  [[nodiscard]] bool follows_returned() const override {
    return stream_->follows_returned(place_.receiver, place_.read_outcomes);
  }
  void note_return() const override {
    has_ended_ = is_returned_ = true;
    stream_->give_back(place_.number, place_.receiver);
  }
  // After a release, the sender's node hears no more of it.
  void on_release() const override { std::ignore = report_end({}); }
  [[nodiscard]] bool report_end(const error& problem) const override {
    if (has_ended_.exchange(true)) return false;
    problem ? stream_->fail(place_.number, problem) : stream_->succeed(place_.number, 1);
    return true;
  }

 private:
  std::shared_ptr<served_stream> stream_;
  place place_;
  detail::any_value content_;
  mutable std::atomic<bool> has_ended_ = false;
  mutable bool is_returned_ = false;
};

}  // namespace

struct stream_server::arrived_frame {
  arrived_frame(std::shared_ptr<served_stream> its_stream, wire::Sends& arrived)
      : stream(std::move(its_stream)) {
    sends.Swap(&arrived);
  }
  // NOLINTNEXTLINE(bugprone-exception-escape): only if memory runs out
  ~arrived_frame() { stream->end_arrival(sends); }
  arrived_frame(const arrived_frame&) = delete;
  arrived_frame& operator=(const arrived_frame&) = delete;

  [[nodiscard]] const sends_in_common& common_of(int index) const {
    return commons[static_cast<std::size_t>(common_at(sends, index))];
  }
  [[nodiscard]] streamed_request::place place_of(int index) const {
    return {sends.first() + static_cast<std::uint64_t>(index), sends.read_outcomes(),
            send_order::receiver_hash(sends.commons(common_at(sends, index)).service(),
                                      key_at(sends, index))};
  }
  void give_back(int first, int end) const {
    for (int index = first; index < end; ++index) {
      const streamed_request::place place = place_of(index);
      stream->give_back(place.number, place.receiver);
    }
    stream->flush_soon();
  }

  /// To decode a send is code of the program.
  void post_to_mailboxes(const local_service& service) const {
    detail::local_keys& keys = *service.actors();
    // A node that wakes from a pause reads its links before it learns that its keys have moved.
    const bool has_tenure = keys.gate().is_open_at(service.client->now());
    std::shared_ptr<detail::entity_cell> cell;  // Sends to one entity often follow each other.
    streamed_request::place place;
    for (int index = 0, count = count_of(sends); index < count; ++index) {
      const sends_in_common& common = common_of(index);
      if (common.service.get() != &service) continue;
      const std::string_view key = key_at(sends, index);
      const batched_send send = send_at(sends.columns(), index);
      detail::any_result content = decode(service.codecs.request, send.payload);
      if (!has_tenure || !content || key.empty() || key.size() > incoming_calls::max_key_bytes) {
        give_back(index, index + 1);
        continue;
      }
      if (!cell || cell->name != key) {
        cell = keys.directory().find_or_add(std::string(key));
        place = place_of(index);
      }
      place.number = sends.first() + static_cast<std::uint64_t>(index);
      const auto envelope =
          detail::make_transient<streamed_request>(stream, place, *std::move(content));
      detail::any_value enclosed =
          detail::enclose<detail::remote_request>(envelope->content(), envelope);
      detail::owned_message message =
          detail::make_message(detail::message_kind::send, {{send.request_id}, trace_in(send)},
                               common.attributes, &enclosed, detail::shared_content);
      message->kilobytes = static_cast<std::uint32_t>(send.payload.size() / 1024);
      if (!keys.turns().accept_streamed(*cell, message, *envelope)) envelope->note_return();
    }
  }

  std::shared_ptr<served_stream> stream;
  wire::Sends sends;
  std::vector<sends_in_common> commons;  // The service is null if this node does not take it.
};

/// The sends of one stream to a service without keys. Each begins when the one before it has ended. A row is a part of a frame.
class stream_server::service_rows : public std::enable_shared_from_this<service_rows> {
 public:
  struct row {
    std::shared_ptr<const arrived_frame> frame;
    int first = 0;
    int end = 0;
    bool may_begin = false;
  };

  explicit service_rows(std::shared_ptr<const cluster_hub> hub) : hub_(std::move(hub)) {}

  /// For the thread that reads the link, since the jobs of two reads may pass each other.
  [[nodiscard]] row& add(row added) {
    const std::scoped_lock hold(lock_);
    return rows_.emplace_back(std::move(added));
  }
  /// For a job of the service's `arrivals`, like the rest.
  void allow(row& added) {
    std::unique_lock hold(lock_);
    added.may_begin = true;
    if (&added != &rows_.front()) return;
    hold.unlock();
    begin(added);
  }

 private:
  // A node that drains leaves them to the sender, which may know a successor.
  void begin(row& next) {
    const arrived_frame& frame = *next.frame;
    const streamed_request::place place = frame.place_of(next.first);
    if (frame.stream->follows_returned(place.receiver, place.read_outcomes) ||
        hub_->desired()->draining)
      return finish(next, 0, std::nullopt);
    const sends_in_common& common = frame.common_of(next.first);
    begin_sends({.common = {next.frame, &common},
                 .columns = &frame.sends.columns(),
                 .first = next.first,
                 .end = next.end,
                 .last_start = hub_->now() + incoming_sends::max_batch_time},
                [self = shared_from_this(), &next](int succeeded,
                                                   const std::optional<wire::Reply>& failed) {
                  self->finish(next, succeeded, failed);
                });
  }

  void finish(row& ended, int succeeded, const std::optional<wire::Reply>& failed) {
    const std::shared_ptr<const arrived_frame> frame = ended.frame;
    if (succeeded > 0)
      frame->stream->succeed(frame->place_of(ended.first).number,
                             static_cast<std::size_t>(succeeded));
    ended.first += succeeded;
    if (failed && !comes_again(*failed)) {
      frame->stream->fail(frame->place_of(ended.first++).number, error_in(*failed));
    } else if (failed || succeeded == 0) {
      frame->give_back(std::exchange(ended.first, ended.end), ended.end);
    }
    std::unique_lock hold(lock_);
    if (ended.first == ended.end) rows_.pop_front();
    if (rows_.empty() || !rows_.front().may_begin) return;
    row& next = rows_.front();
    hold.unlock();
    next.frame->common_of(next.first).service->arrivals->run([self = shared_from_this(), &next] {
      self->begin(next);
    });
  }

  std::shared_ptr<const cluster_hub> hub_;
  std::mutex lock_;
  std::deque<row> rows_;  // The first one runs, if it may.
};

// A stream that is known already was settled by way of another member.
served_stream::arrival stream_server::begin_arrival(const wire::Sends& frame) {
  using enum served_stream::arrival;
  if (!is_valid(frame) || (stream_ && frame.stream() != id_)) return invalid;
  if (!stream_) {
    stream_ = home_->streams->open(id_ = frame.stream(), link_->shared_from_this());
    if (!stream_) return home_->streams->contains(id_) ? late : invalid;
    shown_ = stream_.get();
    if (is_closed_) stream_->close();
  }
  return stream_->begin_arrival(frame);
}

bool stream_server::serve(wire::Sends& frame, link_work& work) {
  const served_stream::arrival outcome = begin_arrival(frame);
  if (outcome != served_stream::arrival::begun) return outcome == served_stream::arrival::late;
  const auto arrived = std::make_shared<arrived_frame>(stream_, frame);
  const bool has_room = stream_->arriving_bytes() <=
                        max_arriving_messages * home_->hub->settings().message_limit_bytes;
  arrived->commons.reserve(static_cast<std::size_t>(arrived->sends.commons_size()));
  for (const wire::Call& call : arrived->sends.commons()) {
    const std::shared_ptr<const local_service>& service = work.offered_service(call.service());
    const bool is_taken =
        has_room && service && call.remaining_ns() > 0 && service->takes_from_link(call);
    arrived->commons.emplace_back(is_taken ? service : nullptr, call,
                                  is_taken ? service->client->send_time() : duration{0});
  }
  begin(arrived, work);
  return true;
}

// The sends stay behind the earlier calls to their service.
void stream_server::begin(const std::shared_ptr<const arrived_frame>& frame, link_work& work) {
  const int count = count_of(frame->sends);
  std::vector<const local_service*> with_mailboxes;
  for (int first = 0, end = 1; first < count; first = end++) {
    while (end < count && common_at(frame->sends, end) == common_at(frame->sends, first)) ++end;
    const local_service* const service = frame->common_of(first).service.get();
    if (service == nullptr) {
      frame->give_back(first, end);
    } else if (!can_be_watched(service->offer)) {
      std::shared_ptr<service_rows>& rows = rows_[service->offer.service()];
      if (!rows) rows = std::make_shared<service_rows>(home_->hub);
      work.add(std::bind_front(
          &ordered_jobs::run, service->arrivals,
          [rows, added = &rows->add({frame, first, end})] { rows->allow(*added); }));
    } else if (!std::ranges::contains(with_mailboxes, service)) {
      with_mailboxes.push_back(service);
    }
  }
  for (const local_service* const service : with_mailboxes)
    service->arrivals->run([frame, service] { frame->post_to_mailboxes(*service); });
}

void stream_server::write_outcomes() {
  if (served_stream* const stream = shown_) stream->write_outcomes(*link_);
}

void stream_server::close() {
  is_closed_ = true;
  if (served_stream* const stream = shown_) stream->close();
}

}  // namespace troupe::cluster
