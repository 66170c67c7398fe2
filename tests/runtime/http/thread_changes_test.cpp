// Which steps of a request wake another thread.

#include <troupe/protobuf.hpp>

#include <gtest/gtest.h>

#include "runtime/http/handler_runner.hpp"
#include "tests/runtime/http/basket.pb.h"

namespace troupe::http {
namespace {

using plain_json_test::Basket;

/// A request at its handler. The test is the event loop.
class a_new_deadline : public testing::Test {
 protected:
  a_new_deadline() {
    const auto route = std::make_shared<http_route>();
    route->executor = http_executor::event_loop;
    route->handler = [this](const http_request&, const http_responder& held) { respond_ = held; };
    runner_.run(
        route, {},
        {[](const http_response&) {}, [this](time_point end) { reported_.push_back(end); }});
  }

  std::vector<time_point> reported_;
  std::vector<std::move_only_function<void()>> posted_;
  handler_runner runner_{1, [this](auto task) { posted_.push_back(std::move(task)); }, {}};
  std::optional<http_responder> respond_;
};

TEST_F(a_new_deadline, is_reported_once_when_the_loop_asks) {
  respond_->expire_at(time_point::max());
  EXPECT_TRUE(posted_.empty());
  runner_.report_deadlines();
  runner_.report_deadlines();
  EXPECT_EQ(reported_, std::vector{time_point::max()});
}

TEST_F(a_new_deadline, wakes_the_loop_if_64_wait_before_it_and_keeps_their_order) {
  std::vector<time_point> deadlines;
  for (int count = 0; count < 65; ++count) {
    ASSERT_TRUE(posted_.empty());
    respond_->expire_at(deadlines.emplace_back(duration(100 - count)));
  }
  ASSERT_EQ(posted_.size(), 1U);
  posted_.front()();
  EXPECT_EQ(reported_, deadlines);
}

TEST_F(a_new_deadline, is_dropped_after_the_response_so_that_it_cannot_meet_the_next_request) {
  respond_->expire_at({});
  (*respond_)({});
  runner_.report_deadlines();
  EXPECT_TRUE(reported_.empty());
}

struct echoing_client final : detail::service_client {
  [[nodiscard]] time_point now() const override { return {}; }
  void send(detail::outgoing_request request,
            std::move_only_function<void(detail::any_result)> done) override {
    request.attributes->receipt->version = "v2";
    done(call(std::move(request)));
  }
  detail::any_result call(detail::outgoing_request request) override { return request.content; }
  void count_rejection() override {}
};

struct recording_exchange final : detail::http_exchange {
  void respond(http_response sent) override { response = std::move(sent); }
  void resume(std::move_only_function<void()> work) override {
    ++resumptions;
    work();
  }
  void expire_at(time_point /*deadline*/) override {}

  http_response response;
  int resumptions = 0;
};

int resumptions_of_echo(const std::string& type, const std::string& body) {
  using google::protobuf::Message;
  const detail::protobuf_service target{
      .client = std::make_shared<echoing_client>(),
      .request_prototype = &Basket::default_instance(),
      .response_type = Basket::descriptor(),
      .take_request = [](Message& basket) { return detail::to_any(static_cast<Basket&&>(basket)); },
      .view_response = [](const detail::any_value& basket) -> const Message& {
        return *static_cast<const Basket*>(basket.get());
      }};
  const auto exchange = std::make_shared<recording_exchange>();
  detail::protobuf_route("echo", target, std::chrono::seconds(1))
      .handler({.headers = {{"Content-Type", type}}, .body = body}, http_responder(exchange));
  EXPECT_EQ(exchange->response.body, body);
  EXPECT_EQ(exchange->response.content_type, type);
  EXPECT_EQ(exchange->response.headers, (http_fields{{"Troupe-Version", "v2"}}));
  return exchange->resumptions;
}

TEST(a_response_of_a_service, goes_to_a_thread_of_the_route_from_513_bytes_on) {
  for (const auto& [bytes, resumptions] : {std::pair(512U, 0), {513U, 1}}) {
    Basket basket;
    basket.set_coupon(std::string(bytes - 3, 'x'));
    ASSERT_EQ(basket.ByteSizeLong(), bytes);
    const std::string json = R"({"coupon":")" + basket.coupon() + R"("})";
    EXPECT_EQ(resumptions_of_echo("application/json", json), resumptions);
    EXPECT_EQ(resumptions_of_echo("application/x-protobuf", basket.SerializeAsString()),
              resumptions);
  }
}

TEST(a_response_of_a_service, goes_to_a_thread_of_the_route_if_it_needs_the_converter) {
  EXPECT_EQ(resumptions_of_echo("application/json", R"({"discount":4.94065645841247e-324})"), 1);
}

}  // namespace
}  // namespace troupe::http
