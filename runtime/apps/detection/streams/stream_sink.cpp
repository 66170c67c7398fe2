#include "runtime/apps/detection/streams/stream_sink.hpp"

#include <troupe/support/text.hpp>

#include <deque>

#include "actors/apps/detection/base/direction.hpp"
#include "runtime/apps/detection/streams/flow_stream.hpp"

namespace troupe::detection {
namespace {

std::optional<traffic_time> arrival_of(const traffic_piece& piece) {
  if (!piece.arrival) return std::nullopt;
  const traffic_time time = piece.arrival->time_since_epoch();
  return time >= traffic_time(0) && time < max_traffic_time ? std::optional(time) : std::nullopt;
}

error read_piece(flow_stream& stream, const traffic_piece& piece) {
  return stream.read_any(piece.bytes, piece.sender.substr(0, 100), arrival_of(piece));
}

error read_datagram(flow_stream& stream, const traffic_piece& piece) {
  return stream.read_netflow(as_bytes(piece.bytes), piece.sender.substr(0, 100), arrival_of(piece));
}

error read_round(flow_stream& stream, const log_round& round) {
  stream.read_logs(round.flows, round.losses);
  return {};
}

template <class Item, error (*Read)(flow_stream&, const Item&)>
class evaluating_sink final : public pipeline_sink<Item> {
 public:
  evaluating_sink(stream_parts parts, std::string input, duration pause,
                  const pipeline_context& context)
      : parts_(std::move(parts)),
        input_(std::move(input)),
        pause_(pause),
        now_(context.now),
        post_(context.post),
        max_waiting_(std::size_t{context.max_items} * 3 / 4) {}

  void write(const Item& item, const item_info& /*info*/, write_receipt done) override try {
    if (failure_) return;
    flow_pairing& pairing = stream().pairing();
    const std::uint64_t added = pairing.positions().added;
    open_write written{std::move(done), Read(stream(), item)};
    if (written.problem) written.problem.code = errc::bad_input;
    if constexpr (!has_pieces) written.end = item.end;
    if (pairing.positions().added == added) return unevaluated_.push_back(std::move(written));
    written.position = pairing.positions().last;
    if constexpr (has_pieces) written.bytes = item.bytes.size();
    waiting_bytes_ += written.bytes;
    waiting_.push_back(std::move(written));
    while (waiting_.size() > max_waiting_ || waiting_bytes_ > max_waiting_bytes) {
      pairing.release_until(waiting_.front().position);
      unevaluated_.push_back(take_oldest());
    }
  } catch (...) {
    // Some flows are counted and not evaluated. Another attempt with this stream would skip them as repeated.
    failure_ = std::current_exception();
  }

  void flush() override {
    if (failure_) std::rethrow_exception(failure_);
    if (!stream_ && !has_pieces) return;
    const time_point now = now_();
    if (now < next_evaluation_ && !is_draining_) return;
    next_evaluation_ = now + pause_;
    for (const incident& opened : stream().evaluate(now, is_draining_)) {
      stream().alert(opened);
      awaits_store_ = has_pieces && input_ != netflow_input && parts_.store_reports;
    }
    if (awaits_store_ && parts_.store_reports()) return;  // The node's health has the error.
    awaits_store_ = false;
    for (const open_write& each : std::exchange(unevaluated_, {})) confirm(each);
    const std::uint64_t released = stream().pairing().positions().released;
    while (!waiting_.empty() && waiting_.front().position <= released) confirm(take_oldest());
  }

  void begin_drain() override { is_draining_ = true; }
  void close() override { stream_.reset(); }

 private:
  static constexpr bool has_pieces = std::same_as<Item, traffic_piece>;

  struct open_write {
    write_receipt done;
    error problem;
    std::uint64_t position = 0;  // of its last flow in the queue of the pairing
    std::size_t bytes = 0;
    position_writer end = {};
  };

  void confirm(const open_write& written) {
    if (written.end) stream().reach(written.end);
    written.done(written.problem);
  }

  // A new stream reads its past, for which the start of a worker has no time.
  flow_stream& stream() { return stream_ ? *stream_ : stream_.emplace(parts_, input_, post_); }

  open_write take_oldest() {
    open_write oldest = std::move(waiting_.front());
    waiting_.pop_front();
    waiting_bytes_ -= oldest.bytes;
    return oldest;
  }

  stream_parts parts_;
  std::string input_;
  duration pause_;  // between two evaluations; full batches do not wait for them
  time_point next_evaluation_;
  std::function<time_point()> now_;
  stream_post post_;
  std::size_t max_waiting_;
  std::optional<flow_stream> stream_;
  std::vector<open_write> unevaluated_;  // The next evaluation sees all their flows.
  std::deque<open_write> waiting_;
  std::size_t waiting_bytes_ = 0;
  bool is_draining_ = false;
  bool awaits_store_ = false;  // A source of the program may store its position at a receipt.
  std::exception_ptr failure_;
};

template <class Item, error (*Read)(flow_stream&, const Item&)>
sink_of<Item> evaluating(const stream_parts& parts, const std::string& input, duration pause = {}) {
  return {.make =
              [parts, input, pause](pipeline_context& context) {
                return std::make_unique<evaluating_sink<Item, Read>>(parts, input, pause, context);
              },
          .blocks = true,
          .keeps_order = true,
          .flush_period = std::chrono::milliseconds(250),
          .write_deadline = duration{0}};
}

}  // namespace

sink_of<traffic_piece> stream_sink(const stream_parts& parts, const std::string& input) {
  return evaluating<traffic_piece, read_piece>(parts, input);
}

// Datagrams come one by one, and a call of the engines for each would cost more than its flows.
sink_of<traffic_piece> netflow_sink(const stream_parts& parts) {
  return evaluating<traffic_piece, read_datagram>(parts, netflow_input,
                                                  std::chrono::milliseconds(40));
}

sink_of<log_round> logs_sink(const stream_parts& parts) {
  return evaluating<log_round, read_round>(parts, logs_input);
}

void drain_inputs(std::span<const troupe::pipeline> inputs, time_point deadline) {
  const auto drained = std::make_shared<published<std::size_t>>();
  for (const troupe::pipeline& input : inputs)
    input.drain([drained] { drained->update([](std::size_t& count) { ++count; }); });
  drained->wait_until(deadline, [&](std::size_t count) { return count == inputs.size(); });
}

}  // namespace troupe::detection
