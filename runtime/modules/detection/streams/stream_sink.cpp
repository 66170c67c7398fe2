#include "runtime/modules/detection/streams/stream_sink.hpp"

#include "actors/detection/base/direction.hpp"
#include "runtime/modules/detection/streams/flow_stream.hpp"

namespace troupe::detection {
namespace {

class evaluating_sink final : public pipeline_sink<traffic_piece> {
 public:
  evaluating_sink(const stream_parts& parts, const std::string& input, pipeline_context& context)
      : now_(context.now),
        stream_(parts, input),
        timer_(context.worker.timers.every(std::chrono::seconds(1),
                                           [this](call_context&) { evaluate(); })) {}
  evaluating_sink(const evaluating_sink&) = delete;
  evaluating_sink& operator=(const evaluating_sink&) = delete;
  ~evaluating_sink() override { timer_.cancel(); }

  void write(const traffic_piece& piece, const item_info& /*info*/, write_receipt done) override {
    std::optional<traffic_time> arrival;
    if (piece.arrival) arrival = piece.arrival->time_since_epoch();
    if (arrival && (*arrival < traffic_time(0) || *arrival >= max_traffic_time)) arrival.reset();
    error problem = stream_.read_any(piece.bytes, piece.sender.substr(0, 100), arrival);
    if (problem) problem.code = errc::bad_input;
    unevaluated_.emplace_back(std::move(done), std::move(problem));
  }

  void flush() override {
    if (!unevaluated_.empty()) evaluate();
  }

 private:
  void evaluate() {
    for (const incident& opened : stream_.evaluate(now_())) stream_.alert(opened);
    for (const auto& [done, problem] : std::exchange(unevaluated_, {})) done(problem);
  }

  std::function<time_point()> now_;
  flow_stream stream_;
  std::vector<std::pair<write_receipt, error>> unevaluated_;
  worker_timer timer_;
};

}  // namespace

sink_of<traffic_piece> stream_sink(const stream_parts& parts, const std::string& input) {
  return {.make =
              [parts, input](pipeline_context& context) {
                return std::make_unique<evaluating_sink>(parts, input, context);
              },
          .blocks = true,
          .keeps_order = true};
}

}  // namespace troupe::detection
