// Streams whose reader and handler are on different nodes.

#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>
#include <troupe/cluster_simulation.hpp>
#include <troupe/stream.hpp>
#include <troupe/support/text.hpp>

#include <future>

namespace troupe {
namespace {

using namespace std::chrono_literals;
using stream_piece = google::protobuf::BytesValue;
using piece_sizes = std::vector<std::size_t>;

/// "n1" and "n2" send a chunk for each of `sizes_`. The node "front" has no service.
class a_remote_stream : public testing::Test {
 protected:
  a_remote_stream() {
    cluster_.add_node("front", [](group& /*node*/, cluster_handle& /*cluster*/) {});
    wait(500ms);
  }

  static simulation_options with_small_messages() {
    simulation_options chosen{.records_traces = false};
    chosen.settings.cluster.message_limit_bytes = 1U << 20U;
    return chosen;
  }
  static stream_piece piece_of(std::size_t size) {
    stream_piece piece;
    piece.mutable_value()->resize(size);
    return piece;
  }

  task<stream_piece> send_all(const response_stream<stream_piece> out) {
    for (const std::size_t size : sizes_) {
      const auto sent = co_await out.send(piece_of(size));
      if (!sent) co_return sent.error();
      ++sent_;
    }
    co_return last_;
  }
  result<stream_piece> write_all(const response_stream<stream_piece>& out) const {
    for (const std::size_t size : sizes_) {
      if (error problem = out.write(piece_of(size))) return problem;
    }
    return last_;
  }
  void install(group& node, cluster_handle& cluster) {
    const auto begin = [this, name = cluster.view().self](const call_context& context) {
      runs_.push_back(name);
      cancel_ = context.attributes().cancel;
      context.simulated_cost(100ms);
      return response_stream<stream_piece>(context);
    };
    node.add_function("sends",
                      [=, this](const stream_piece& /*request*/, call_context& context) {
                        return send_all(begin(context));
                      },
                      {.idempotent = true});
    node.add_function("writes",
                      [=, this](const stream_piece& /*request*/, call_context& context) {
                        return write_all(begin(context));
                      },
                      {.blocking = true, .idempotent = true});
  }

  void open(const std::string& name = "sends", const std::string& node = "front") {
    const auto read = [this](const stream_piece& chunk, const chunk_taken& taken) {
      read_.push_back(chunk.value().size());
      is_stalled_ ? untaken_.push_back(taken) : taken();
    };
    call_streamed(cluster_.handle(node).service<stream_piece, stream_piece>(name).with_attributes(
                      {.cancel = reader_.get_token()}),
                  {}, 1min, read, [this](const result<stream_piece>& end) {
                    ends_.push_back(end ? errc::none : end.error().code);
                  });
  }
  void open_and_stall() {
    is_stalled_ = true;
    open();
    wait(1s);
  }
  void wait(duration time) {
    cluster_.handle("front").wait_until([](const cluster_view& /*view*/) { return false; }, time);
  }

  piece_sizes sizes_ = piece_sizes(40, 1);
  result<stream_piece> last_ = stream_piece();
  std::vector<std::string> runs_;
  std::stop_token cancel_;  // of the latest run
  int sent_ = 0;
  bool is_stalled_ = false;
  std::stop_source reader_;
  piece_sizes read_;
  std::vector<chunk_taken> untaken_;
  std::vector<errc> ends_;
  simulation world_{with_small_messages()};
  cluster_simulation cluster_{world_, 2, std::bind_front(&a_remote_stream::install, this)};
};

TEST_F(a_remote_stream, keeps_large_chunks_small_ones_and_the_response_in_their_order) {
  sizes_ = {200'000, 1, 0, 900'000, 900'001, 900'002, 900'003, 900'004, 900'005, 2, 200'001};
  open();
  wait(2s);
  EXPECT_EQ(read_, sizes_);
  EXPECT_EQ(ends_, std::vector{errc::none});
}

TEST_F(a_remote_stream, is_sixteen_chunks_ahead_of_its_reader_and_ends_if_that_stalls) {
  open_and_stall();
  ASSERT_EQ(read_.size(), 16U);
  untaken_.front()();
  wait(9s);
  EXPECT_EQ(sent_, 17);
  EXPECT_TRUE(ends_.empty());
  wait(2s);
  EXPECT_EQ(ends_, std::vector{errc::cancelled});
}

TEST_F(a_remote_stream, cancels_its_handler_when_the_reader_leaves) {
  open_and_stall();
  EXPECT_FALSE(cancel_.stop_requested());
  reader_.request_stop();
  wait(1s);
  EXPECT_TRUE(cancel_.stop_requested());
  EXPECT_EQ(ends_, std::vector{errc::cancelled});
}

TEST_F(a_remote_stream, goes_to_another_node_only_before_its_first_chunk) {
  last_ = error{errc::unavailable, "not now"};
  open("writes");
  wait(1s);
  EXPECT_EQ(read_, sizes_);
  EXPECT_EQ(runs_.size(), 1U);
  sizes_.clear();
  open();
  wait(1s);
  EXPECT_EQ(runs_.size(), 3U);
}

TEST_F(a_remote_stream, fails_when_its_node_is_lost) {
  open_and_stall();
  world_.inject("node_crash", concat({"from: 1s, down: 1s, target: '", runs_.at(0), "/*'"}));
  const simulation_report report = world_.run(5s);
  EXPECT_EQ(ends_, std::vector{errc::unavailable}) << report;
  EXPECT_EQ(runs_.size(), 1U);
}

TEST_F(a_remote_stream, ends_at_a_chunk_that_is_too_large_for_the_link) {
  sizes_ = {1, 1U << 20U, 2};
  open("writes");
  wait(1s);
  EXPECT_EQ(read_, piece_sizes{1});
  EXPECT_EQ(ends_, std::vector{errc::too_large});
}

TEST_F(a_remote_stream, relieves_a_busy_node) {
  open("writes", "n1");
  open("writes", "n1");
  wait(1s);
  EXPECT_EQ(runs_, (std::vector<std::string>{"n1", "n2"}));
  EXPECT_EQ(read_.size(), 80U);
}

TEST(a_stream_between_real_nodes, reaches_its_reader_in_order_and_before_its_response) {
  const auto settings_of = [](const std::string& name, const std::string& seeds) {
    options settings;
    settings.node.name = name;
    settings.log.level = "error";
    settings.cluster = {.listen = "127.0.0.1:0", .join = seeds};
    return settings;
  };
  const auto spell = [](const stream_piece& text, call_context& context) -> result<stream_piece> {
    const response_stream<stream_piece> out(context);
    for (const char letter : text.value()) {
      stream_piece piece;
      piece.mutable_value()->push_back(letter);
      if (error problem = out.write(piece)) return problem;
    }
    return stream_piece();
  };
  stream_piece text;
  for (int number = 0; number < 500; ++number) text.mutable_value()->append(std::to_string(number));
  std::string read;
  std::promise<std::string> whole;
  cluster_node writer(settings_of("a", ""));
  writer.add_function("spell", spell, {.blocking = true});
  const cluster_node reader(settings_of("b", writer.view().address));
  ASSERT_TRUE(reader.wait_until(
      [](const cluster_view& view) {
        return view.members.size() == 2 &&
               std::ranges::count(view.members.front().services, "spell") > 0;
      },
      1min));
  call_streamed(
      reader.service<stream_piece, stream_piece>("spell"), text, 1min,
      [&](const stream_piece& piece, const chunk_taken& taken) {
        read += piece.value();
        taken();
      },
      [&](const result<stream_piece>& end) { whole.set_value(end ? read : end.error().text); });
  EXPECT_EQ(whole.get_future().get(), text.value());
}

}  // namespace
}  // namespace troupe
