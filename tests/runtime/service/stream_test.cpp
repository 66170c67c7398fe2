#include <troupe/http_streaming.hpp>
#include <troupe/stream.hpp>

#include "tests/runtime/service/virtual_node.hpp"

namespace troupe::test::streamed {
namespace {

using namespace std::chrono_literals;

/// Sends the chunks 1 to `count`, and responds with 0. After those of a negative count, it throws.
struct counting_worker {
  texts* events;

  task<int> operator()(const int& count, call_context& context) const {
    events->emplace_back("run");
    const response_stream<int> out(context);
    for (int number = 1; number <= std::abs(count); ++number) {
      const result<success> sent = co_await out.send(number);
      if (sent) continue;
      events->emplace_back(to_string(sent.error().code));
      co_return sent.error();
    }
    if (count < 0) throw std::runtime_error("negative");
    co_return 0;
  }
};

struct recorded_body final : http_stream {
  void write(std::string bytes, std::move_only_function<void(bool)> sent) override {
    text += bytes;
    if (sent) sent(is_connected);
  }
  void finish() override { text += "<finished>"; }

  std::string text;
  bool is_connected = true;
};

struct recorded_exchange final : detail::http_exchange {
  void respond(http_response response) override { body->text = std::to_string(response.status); }
  void resume(std::move_only_function<void()> work) override { work(); }
  void expire_at(time_point /*deadline*/) override {}
  std::shared_ptr<http_stream> stream(const http_response& head) override {
    body->text = head.content_type + "|";
    return body;
  }
  void when_quiet(std::move_only_function<void()> work) override {
    if (is_quiet) work();
  }

  bool is_quiet = false;
  std::shared_ptr<recorded_body> body = std::make_shared<recorded_body>();
};

class a_streamed_call : public virtual_node {
 protected:
  struct reader {
    std::string text;
    chunk_taken held;
  };

  int_service add_counter(const service_options& options = {}) {
    return services_.add_workers(
        "counter", [this](worker_context&) { return counting_worker{&events_}; }, options);
  }
  std::shared_ptr<reader> read(const int_service& target, int request, duration max_time = 1min) {
    auto out = std::make_shared<reader>();
    settle();
    call_streamed(
        target, request, max_time,
        [this, out](const int& chunk, const chunk_taken& taken) {
          out->text += std::to_string(chunk) + " ";
          holds_ ? static_cast<void>(out->held = taken) : taken();
        },
        [out](const result<int>& response) { out->text += "-> " + describe(response); });
    settle();
    return out;
  }
  std::string by_http(const int_service& target, int request, const std::string& accept,
                      bool is_connected = true) {
    const auto exchange = std::make_shared<recorded_exchange>();
    exchange->body->is_connected = is_connected;
    exchange->is_quiet = is_quiet_;
    settle();
    respond_streamed(
        {.headers = {{"Accept", accept}}}, http_responder(exchange), target, request, 1min,
        [](const int& value) { return value == 0 ? "" : std::to_string(value) + "\r\n"; });
    settle();
    EXPECT_EQ(exchange->body.use_count(), 1);
    return exchange->body->text;
  }
  void let_pass(duration time) {
    for (const time_point end = now() + time; host_->advance(end);) continue;
  }

  texts events_;
  bool holds_ = false;
  bool is_quiet_ = false;
};

TEST_F(a_streamed_call, goes_on_only_when_the_reader_has_taken_a_chunk) {
  holds_ = true;
  const auto seen = read(add_counter(), 2);
  for (const char* expected : {"1 ", "1 2 "}) {
    EXPECT_EQ(seen->text, expected);
    seen->held();
    settle();
  }
  EXPECT_EQ(seen->text, "1 2 -> 0");
}

TEST_F(a_streamed_call, whose_reader_stalls_is_cancelled_and_does_not_count_against_the_service) {
  holds_ = true;
  const int_service counter = add_counter();
  for (const auto& [max_time, end] : {std::pair<duration, duration>{1min, 10s}, {1s, 950ms}}) {
    const auto seen = read(counter, 2, max_time);
    let_pass(end - 1ms);
    EXPECT_EQ(seen->text, "1 ");
    let_pass(1ms);
    EXPECT_TRUE(seen->text.starts_with("1 -> cancelled: the reader of the stream has stalled"))
        << seen->text;
  }
  EXPECT_EQ(events_, (texts{"run", "cancelled", "run", "cancelled"}));
  EXPECT_EQ(requests_total("counter", "failed"), 0);
}

TEST_F(a_streamed_call, that_is_quiet_sends_its_head_early_to_a_client_that_takes_only_events) {
  is_quiet_ = true;
  EXPECT_EQ(by_http(add_counter(), 1, "text/event-stream"),
            "text/event-stream|: Troupe-Version: 1.0\n\ndata: 1\n\n"
            "event: end\ndata: null\n\n<finished>");
  EXPECT_TRUE(by_http({}, 1, "text/event-stream").starts_with("text/event-stream|event: error\n"));
  EXPECT_EQ(by_http({}, 1, "application/json, text/event-stream"), "503");
}

TEST_F(a_streamed_call, whose_head_has_left_early_names_its_version_in_a_comment) {
  is_quiet_ = true;
  EXPECT_EQ(by_http(add_counter({.version = "2.0"}), 2, "text/event-stream"),
            "text/event-stream|: Troupe-Version: 2.0\n\ndata: 1\n\ndata: 2\n\n"
            "event: end\ndata: null\n\n<finished>");
}

TEST_F(a_streamed_call, that_its_reader_cancels_ends_after_that_chunk) {
  std::stop_source cancel;
  std::string seen;
  call_streamed(
      add_counter().with_attributes({.cancel = cancel.get_token()}), 5, 1min,
      [&](const int&, const chunk_taken& taken) {
        cancel.request_stop();
        taken();
        seen += "chunk, ";
      },
      [&](const result<int>& response) { seen += describe(response); });
  settle();
  EXPECT_EQ(seen, "chunk, cancelled: the call was cancelled");
  EXPECT_EQ(events_, (texts{"run", "cancelled"}));
}

TEST_F(a_streamed_call, gets_no_further_attempt_and_no_fallback_after_its_first_chunk) {
  add_holding("spare");
  const int_service counter = add_counter({.idempotent = true, .fallback = {.service = "spare"}});
  const auto crashed = read(counter, -2);
  let_pass(1s);
  EXPECT_TRUE(crashed->text.starts_with("1 2 -> crashed: the worker ended within its stream"))
      << crashed->text;
  holds_ = true;
  const auto killed = read(counter, 2);
  kill("counter/workers/worker-1");
  let_pass(1s);
  EXPECT_EQ(killed->text,
            "1 -> unavailable: the worker ended within its stream, which is not tried again");
  EXPECT_EQ(events_, (texts{"run", "run"}));
  EXPECT_TRUE(handled_.empty());
}

TEST_F(a_streamed_call, is_tried_again_before_its_first_chunk_and_earlier_attempts_write_nothing) {
  add_counter();
  std::vector<response_stream<int>> attempts;
  const auto fail = [&](const int&, call_context& context) -> result<int> {
    attempts.emplace_back(context);
    if (attempts.size() == 1) throw std::runtime_error("first");
    return error{errc::internal, "second"};
  };
  holds_ = true;
  const auto seen =
      read(services_.add_function("failing", fail,
                                  {.idempotent = true, .fallback = {.service = "counter"}}),
           1);
  let_pass(1s);
  ASSERT_EQ(attempts.size(), 2U);
  for (const response_stream<int>& earlier : attempts) EXPECT_TRUE(earlier.write(9));
  seen->held();
  settle();
  EXPECT_EQ(seen->text, "1 -> 0");
}

TEST_F(a_streamed_call, passes_the_cache_by_and_a_plain_call_learns_that_it_reads_no_stream) {
  const int_service counter = add_counter({.cache = {.time_to_live = 1h}});
  for (int round = 0; round < 2; ++round) EXPECT_EQ(read(counter, 2)->text, "1 2 -> 0");
  EXPECT_TRUE(send(counter, 2)->starts_with("bad_input: the service streams its response"));
}

TEST_F(a_streamed_call, is_not_hedged) {
  const int_service slow = add_holding(
      "slow", {.workers = 2, .blocking = true, .idempotent = true, .retries = {.hedge_ratio = 1}});
  for (int round = 0; round < 200; ++round) {
    send(slow, 0);
    respond(held_.size() - 1, 0);
  }
  handled_.clear();
  read(slow, 1, 5s);
  let_pass(6s);
  send(slow, 2, 5s);
  let_pass(6s);
  EXPECT_EQ(handled_, (std::vector{1, 2, 2}));
}

TEST_F(a_streamed_call, gives_no_reader_to_nested_calls_and_batches_and_takes_no_other_type) {
  const int_service counter = add_counter();
  const auto forward = [&](const int& count, call_context& context,
                           const troupe::reply<int>& done) {
    EXPECT_EQ(response_stream<double>(context).write(1).code, errc::bad_input);
    counter.call(count, context, done);
  };
  EXPECT_TRUE(read(services_.add_function("outer", forward), 1)->text.starts_with("-> bad_input"));
  const auto count_readers = [](const request_batch<int>& all) {
    return std::vector{response_stream<int>(all.context(0)).has_reader() ? 1 : 0};
  };
  const auto seen =
      read(services_.add_function("batches", count_readers, {.batch = {.max_size = 2}}), 1);
  let_pass(1s);
  EXPECT_EQ(seen->text, "-> 0");
}

TEST_F(a_streamed_call, becomes_events_or_lines_and_a_failure_is_never_a_proper_end) {
  const int_service counter = add_counter();
  const std::string failure =
      R"({"error":{"code":"crashed","what":"the worker ended within its stream; the log says why"}})"
      "\n";
  EXPECT_EQ(by_http(counter, 2, "*/*"), "application/x-ndjson|1\n2\n<finished>");
  EXPECT_EQ(by_http(counter, 0, "*/*"), "application/x-ndjson|<finished>");
  EXPECT_EQ(by_http(counter, -1, "*/*"), "application/x-ndjson|1\n" + failure);
  EXPECT_EQ(by_http(counter, 1, "a/b, Text/Event-Stream"),
            "text/event-stream|data: 1\n\nevent: end\ndata: null\n\n<finished>");
  EXPECT_EQ(by_http(counter, -1, "text/event-stream"),
            "text/event-stream|data: 1\n\nevent: error\ndata: " + failure + "\n<finished>");
  EXPECT_EQ(by_http({}, 1, "*/*"), "503");
  EXPECT_EQ(by_http(counter, 9, "*/*", false), "application/x-ndjson|1\n");
  EXPECT_EQ(events_.back(), "cancelled");
}

}  // namespace
}  // namespace troupe::test::streamed
