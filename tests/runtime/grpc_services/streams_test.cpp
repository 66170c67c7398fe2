#include <troupe/grpc_services.hpp>
#include <troupe/module.hpp>
#include <troupe/support/blocking_grpc.hpp>

#include <google/protobuf/descriptor.pb.h>
#include <gtest/gtest.h>

#include <set>

#include "messages/grpc/health.pb.h"
#include "messages/grpc/reflection.pb.h"
#include "runtime/grpc/server/grpc_channel.hpp"
#include "runtime/grpc/services/call_table.hpp"
#include "runtime/grpc/services/reflection.hpp"
#include "runtime/http/route_table.hpp"
#include "tests/runtime/grpc_services/played_call.hpp"
#include "tests/runtime/grpc_services/testing.pb.h"
#include "tests/runtime/http/http2_frames.hpp"
#include "tests/runtime/http/simulated_grpc.hpp"

namespace troupe::test {
namespace {

using grpc::testing::Number;

class a_streaming_method : public with_played_calls {
 protected:
  a_streaming_method() {
    table_->open([] {}, 1);
  }

  static Number number() {  // of two bytes
    Number out;
    out.set_value(1);
    return out;
  }
  std::shared_ptr<played_call> call_with(int requests) {
    auto call = new_call();
    table_->accept(call);
    for (; requests > 0; --requests) call->send(number().SerializeAsString());
    return call;
  }
  std::vector<item_origin> take(std::size_t credit) {
    detail::read_buffer buffer{.credit = credit};
    table_->read(buffer);
    std::vector<item_origin> out;
    out.reserve(buffer.items.size());
    for (const auto& item : buffer.items) out.push_back(item.info.origin);
    return out;
  }
  void respond(item_origin item) {
    table_->write(item, number());
    table_->acknowledge({&item, 1});
  }

  std::shared_ptr<grpc_services::call_table> table_ = std::make_shared<grpc_services::call_table>(
      detail::grpc_types_of<Number>(Number::descriptor()),
      grpc_stream_options{.max_items_of_call = 3, .max_bytes = 8});
};

TEST_F(a_streaming_method, reads_no_more_of_a_client_that_does_not_take_its_responses) {
  const auto call = call_with(3);
  EXPECT_FALSE(call->reader);
  for (const item_origin item : take(10)) respond(item);
  EXPECT_EQ(call->written.size(), 3U);
  EXPECT_FALSE(call->reader);
  call->take_responses();
  call->send(std::nullopt);
  EXPECT_EQ(call->end, grpc_code::ok);
}

TEST_F(a_streaming_method, reads_only_idle_calls_above_its_limit_of_bytes) {
  call_with(3);
  const auto second = call_with(1);
  ASSERT_TRUE(second->reader);
  second->send(number().SerializeAsString());
  EXPECT_FALSE(second->reader);
  EXPECT_TRUE(call_with(0)->reader);
  EXPECT_EQ(take(4).size(), 4U);
}

TEST_F(a_streaming_method, responds_to_the_requests_before_a_dead_letter_and_to_none_after_it) {
  const auto call = call_with(3);
  const std::vector<item_origin> items = take(3);
  table_->reject(items[1], {errc::bad_input, "no"});
  table_->acknowledge({&items[1], 1});
  respond(items[2]);
  EXPECT_FALSE(call->end);
  respond(items[0]);
  EXPECT_EQ(call->written.size(), 1U);
  EXPECT_EQ(call->end, grpc_code::invalid_argument);
}

TEST_F(a_streaming_method, ends_a_call_at_a_broken_message_and_skips_the_items_of_a_cancelled_one) {
  const auto broken = call_with(0);
  broken->send("\xff");
  EXPECT_EQ(broken->end, grpc_code::invalid_argument);
  call_with(2)->cancel.request_stop();
  EXPECT_TRUE(take(10).empty());
}

TEST_F(a_streaming_method, keeps_no_request_of_a_cancelled_call_while_its_pipeline_has_no_credit) {
  const auto patient = call_with(1);
  for (int count = 0; count < 10; ++count) {
    const auto hasty = call_with(1);
    ASSERT_TRUE(hasty->reader) << "the requests of earlier calls fill max_bytes";
    hasty->cancel.request_stop();
  }
  respond(take(1).at(0));
  EXPECT_EQ(patient->written.size(), 1U);
}

TEST_F(a_streaming_method, identifies_an_item_by_its_caller_its_idempotency_key_and_its_number) {
  detail::read_buffer buffer{.credit = 6};
  for (const char* caller : {"ada", "ada", "bob"}) {
    const auto call = new_call();
    call->head = {.headers = {{"idempotency-key", "k"}}, .attributes = {.caller = caller}};
    table_->accept(call);
    for (int count = 0; count < 2; ++count) call->send("");
  }
  table_->read(buffer);
  std::set<std::string> identities;
  for (const auto& item : buffer.items) identities.insert(item.info.identity);
  EXPECT_EQ(identities.size(), 4U);
  EXPECT_EQ(buffer.items.at(1).info.identity, buffer.items.at(3).info.identity);
}

class a_folded_response : public a_streaming_method {
 protected:
  a_folded_response() {
    table_ = std::make_shared<grpc_services::call_table>(
        detail::grpc_types_of<Number>(nullptr),
        grpc_stream_options{.max_response_bytes = 10'003, .max_folded_bytes = 15'000});
    table_->open([] {}, 1);
  }

  /// Each size is one request, whose result adds so many bytes. Their tag and length take 3 more.
  std::shared_ptr<played_call> call_adding(const std::vector<std::size_t>& sizes) {
    auto call = call_with(0);
    for (const std::size_t size : sizes) {
      call->send("");
      const item_origin item = take(1).at(0);
      const auto sum = table_->summary_of(item, Number::default_instance());
      dynamic_cast<Number&>(*sum).mutable_padding()->append(size, 'x');
      table_->acknowledge({&item, 1});
    }
    return call;
  }
};

TEST_F(a_folded_response, ends_its_call_beyond_its_limit_also_while_the_client_still_sends) {
  const auto fitting = call_adding({9000, 999, 1});
  fitting->send(std::nullopt);
  EXPECT_EQ(fitting->written.at(0).size(), 10'003U);
  const auto larger = call_adding({9000, 999, 2});
  larger->send(std::nullopt);
  EXPECT_EQ(larger->end, grpc_code::resource_exhausted);
  EXPECT_EQ(call_adding({6000, 6000})->end, grpc_code::resource_exhausted);
}

TEST_F(a_folded_response, shares_a_limit_with_those_of_other_open_calls_unless_it_is_small) {
  const auto first = call_adding({10'000});
  EXPECT_EQ(call_adding({4995})->end, grpc_code::unavailable);
  EXPECT_FALSE(call_adding({4994})->end);
  EXPECT_FALSE(call_adding({4093})->end);
  first->send(std::nullopt);
  EXPECT_FALSE(call_adding({5000})->end);
}

TEST(a_message, with_a_string_that_is_no_utf8_is_an_error_and_prints_nothing) {
  grpc::testing::EchoStatus message;
  testing::internal::CaptureStderr();
  const error problem = parse_message("\x12\x01\xff", message);
  EXPECT_EQ(testing::internal::GetCapturedStderr(), "");
  EXPECT_NE(problem.text.find("UTF-8"), std::string::npos);
}

TEST(a_stream_on_a_node,
     has_the_deadline_of_its_call_and_a_bottleneck_and_is_folded_into_one_response) {
  options settings;
  settings.log.level = "off";
  settings.http.enabled = true;
  settings.http.port = 0;
  node server(settings);
  // It makes the numbers from its value down to 1.
  const auto count_down =
      server.add_function("count",
                          [](const Number& first, call_context& context) {
                            std::vector<std::int64_t> numbers;
                            if (context.remaining() > std::chrono::minutes(1)) return numbers;
                            for (std::int64_t next = first.value(); next > 0; --next)
                              numbers.push_back(next);
                            return numbers;
                          },
                          {.deadline = std::chrono::hours(1)});
  // It holds the number 4, and so the rest of that call, until it is named as the bottleneck.
  const auto slow = server.add_function(
      "slow",
      [&server](std::int64_t number, call_context& context) {
        const char* const named =
            R"(bottleneck{pipeline="grpc_testing_Numbers_Total",stage="slow"} 1)";
        while (number == 4 && context.remaining() > duration{0} &&
               server.metrics_text().find(named) == std::string::npos) {
        }
        return number;
      },
      {.blocking = true});
  const auto throws = std::make_shared<std::atomic<int>>(0);
  http_route route = grpc_route(
      server, "grpc.testing.Numbers/Total",
      stage("count", count_down, {.deadline = std::chrono::hours(1)}).flatten().then("slow", slow),
      fold_into<Number>([throws](Number& sum, std::int64_t number) {
        sum.set_value(sum.value() + number);
        if (number == 5 && (*throws)++ == 0) throw std::runtime_error("only once");
      }));
  route.access = http_access::local;
  server.add_route(route);
  const blocking_grpc_client client({"http://127.0.0.1:" + std::to_string(server.http_port())});
  const auto total = [&](std::string_view request) {
    return client.call("grpc.testing.Numbers/Total", request, std::chrono::seconds(50));
  };
  EXPECT_EQ(total("\x08\x04").message, "\x08\x0a");
  EXPECT_EQ(total("\x08\x05").status.code, grpc_code::internal);
  EXPECT_EQ(total("\x08\x05").message, "\x08\x0f");
  EXPECT_EQ(total("").status.code, grpc_code::ok);
}

TEST_F(a_streaming_method, fails_the_calls_whose_items_a_crash_of_the_pipeline_has_lost) {
  const auto busy = call_with(2);
  const auto idle = call_with(0);
  take(1);
  table_->close(1, {errc::unavailable, "crashed"});
  EXPECT_EQ(busy->end, grpc_code::unavailable);
  EXPECT_EQ(call_with(1)->end, grpc_code::unavailable);
  table_->open([] {}, 1);
  table_->close(1, {errc::unavailable, "late"});
  idle->send(number().SerializeAsString());
  EXPECT_EQ(take(10).size(), 1U);
}

TEST_F(a_streaming_method, gives_its_items_the_deadline_and_the_cancellation_of_their_call) {
  const auto call = new_call();
  call->until = time_point(std::chrono::seconds(5));
  table_->accept(call);
  call->send("");
  call_with(1);
  detail::read_buffer buffer{.credit = 2};
  table_->read(buffer);
  call->cancel.request_stop();
  EXPECT_EQ(buffer.items.at(0).info.deadline, call->until);
  EXPECT_TRUE(buffer.items.at(0).info.cancel.stop_requested());
  EXPECT_FALSE(buffer.items.at(1).info.deadline || buffer.items.at(1).info.cancel.stop_requested());
}

TEST_F(a_streaming_method, must_match_its_proto) {
  const auto bind = [](const char* name) {
    return detail::bind_grpc_streams(name, detail::grpc_types_of<Number>(Number::descriptor()), {});
  };
  EXPECT_EQ(bind("grpc.testing.Numbers/Double").pipeline_name, "grpc_testing_Numbers_Double");
  EXPECT_THROW(bind("grpc.testing.Numbers/Add"), std::invalid_argument);
  EXPECT_THROW(bind("grpc.testing.Numbers/Triple"), std::invalid_argument);
  EXPECT_THROW(static_cast<void>(detail::bind_grpc_streams("grpc.testing.Numbers/Add",
                                                           detail::grpc_types_of<Number>(nullptr),
                                                           {}, Number::descriptor())),
               std::invalid_argument);
}

TEST_F(a_streaming_method, has_a_key_for_each_call_that_follows_from_the_seed) {
  std::set<std::string> keys;
  for (const std::uint64_t seed : {1U, 11U, 1U}) {
    table_ = std::make_shared<grpc_services::call_table>(
        detail::grpc_types_of<Number>(Number::descriptor()), grpc_stream_options{});
    table_->open([] {}, seed);
    call_with(2);
    call_with(1);
    detail::read_buffer buffer{.credit = 3};
    table_->read(buffer);
    for (const auto& item : buffer.items) keys.insert(item.info.key);
  }
  EXPECT_EQ(keys.size(), 4U);
}

TEST_F(a_streaming_method, takes_exactly_one_request_if_its_proto_says_so) {
  const auto bound =
      detail::bind_grpc_streams("grpc.testing.TestService/StreamingOutputCall",
                                detail::grpc_types_of<grpc::testing::StreamingOutputCallRequest>(
                                    grpc::testing::StreamingOutputCallResponse::descriptor()),
                                {});
  EXPECT_EQ(bound.route.request_body.at(0).type, http::grpc_single_request);
  table_ = std::make_shared<grpc_services::call_table>(
      detail::grpc_types_of<Number>(Number::descriptor()), grpc_stream_options{}, false);
  table_->open([] {}, 1);
  const auto call = call_with(0);
  EXPECT_FALSE(call->reader);
  EXPECT_FALSE(call->end);
  respond(take(10).at(0));
  EXPECT_EQ(call->written.size(), 1U);
  EXPECT_EQ(call->end, grpc_code::ok);
}

TEST(brief_calls_in_one_batch, each_begin_once_unless_they_were_reset) {
  namespace frames = http::frames;
  http::simulated_grpc server;
  std::string bodies;
  const auto note = [&](const grpc_call_ptr& call) {
    bodies += call->request().body;
    call->reply("");
  };
  http_route route = grpc_route({.name = "t/Brief", .access = http_access::local, .handler = note});
  route.response_body = {{std::string(http::grpc_service_response)}};
  ASSERT_FALSE(server.routes.add(route));
  const auto call = [](std::uint32_t stream, const std::string& message) {
    return frames::open(stream, "t/Brief") + frames::data(stream, http::grpc_pack(message), true);
  };
  const auto id = server.connect(frames::start() + call(1, "a") + frames::reset(1) + call(3, "b") +
                                 call(5, "c") + frames::reset(5) + call(7, "d"));
  server.write(id, call(9, "e"));
  EXPECT_EQ(bodies, "bde");
  EXPECT_EQ(server.state.held().slots, 0U);
  server.require_rest();
}

TEST(a_missing_route, is_a_text_below_the_inference_protocol_and_names_each_method_once) {
  http::route_table routes;
  for (const char* path : {"/v2", "/v2/x/infer", "/v2/{model}/infer"}) {
    ASSERT_FALSE(routes.add({.method = "POST",
                             .path = path,
                             .name = "inference",
                             .description = "",
                             .schemas = {{"TextError", "{}"}},
                             .handler = [](const auto&, const auto&) {}}));
  }
  EXPECT_EQ(routes.explain_missing("/v2/x/infer").body,
            R"({"error":"this path answers only POST"})");
  EXPECT_TRUE(routes.explain_missing("/v2/x/config").body.starts_with(R"({"error":"no such)"));
  EXPECT_NE(routes.explain_missing("/v20").body.find(R"("what")"), std::string::npos);
}

using reflection = with_played_calls;

TEST_F(reflection, lists_each_service_once_and_describes_the_standard_ones_by_their_public_names) {
  namespace v1 = mirror::grpc::reflection::v1;
  const auto call = new_call();
  grpc_services::reflect(call);
  v1::ServerReflectionRequest request;
  const auto ask = [&] {
    call->send(request.SerializeAsString());
    call->take_responses();
    v1::ServerReflectionResponse response;
    EXPECT_TRUE(response.ParseFromString(call->written.back()));
    return response;
  };
  request.set_list_services("");
  EXPECT_EQ(ask().list_services_response().service_size(), 1);
  request.set_file_containing_symbol("no.Such");
  EXPECT_EQ(ask().error_response().error_code(), 5);
  request.set_file_containing_symbol("grpc.reflection.v1alpha.ServerReflection");
  const auto files = ask().file_descriptor_response().file_descriptor_proto();
  ASSERT_EQ(files.size(), 2);
  google::protobuf::DescriptorPool pool;
  for (const int index : {1, 0}) {
    google::protobuf::FileDescriptorProto file;
    ASSERT_TRUE(file.ParseFromString(files[index]) && pool.BuildFile(file) != nullptr);
  }
  EXPECT_NE(pool.FindServiceByName("grpc.reflection.v1alpha.ServerReflection"), nullptr);
}

struct switched_readiness final : node_module {
  explicit switched_readiness(const module_context& /*node*/) {}
  [[nodiscard]] error check_readiness() const override {
    return is_ready ? error{} : error{errc::unavailable, "switched off"};
  }
  std::atomic<bool> is_ready = true;
};

TEST(a_health_check, follows_the_readiness_of_the_node_and_knows_its_services) {
  options settings;
  settings.http.enabled = true;
  settings.http.port = 0;
  const node server(settings, {grpc_module(), module_of<switched_readiness>()});
  const blocking_grpc_client client({"http://127.0.0.1:" + std::to_string(server.http_port())});
  const auto check = [&](std::string_view request) {
    return client.call("grpc.health.v1.Health/Check", request, std::chrono::minutes(1));
  };
  EXPECT_EQ(check("").message, "\x08\x01");
  EXPECT_EQ(check("\n\x15grpc.health.v1.Health").message, "\x08\x01");
  EXPECT_EQ(check("\n\x01x").status.code, grpc_code::not_found);
  server.find_module<switched_readiness>().is_ready = false;
  EXPECT_EQ(check("").message, "\x08\x02");
  mirror::grpc::health::v1::HealthListResponse all;
  ASSERT_TRUE(all.ParseFromString(
      client.call("grpc.health.v1.Health/List", "", std::chrono::minutes(1)).message));
  EXPECT_EQ(all.statuses().size(), 4U);
  for (const char* name : {"", "grpc.health.v1.Health"})
    EXPECT_EQ(all.statuses().at(name).status(), 2);
}

}  // namespace
}  // namespace troupe::test
