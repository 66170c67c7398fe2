#include "runtime/apps/discovery/wire/discover_body.hpp"

#include <gtest/gtest.h>

#include <random>

namespace troupe::wire {
namespace {

discover_body body_in(std::string_view type, std::string_view text, body_limits limits = {}) {
  auto read = decode_body(type, text, limits);
  if (!read) {
    ADD_FAILURE() << read.error().text;
    return {};
  }
  return *std::move(read);
}

error rejection_of(std::string_view type, std::string_view text, body_limits limits = {}) {
  auto read = decode_body(type, text, limits);
  return read ? error{} : read.error();
}

error json_rejection(std::string_view text) { return rejection_of("application/json", text); }

bool mentions(const error& error, std::string_view path) {
  return error.text.find(path) != std::string::npos;
}

TEST(discover_body, a_json_request_with_messages_is_read) {
  const auto body = body_in("application/json; charset=utf-8", R"({
    "messages": [{"hex": "0102"}, {"hex": "03", "direction": "s2c", "t": 0.5, "flow": 7},
                 {"data": "AQI="}],
    "name": "thing", "mode": "fast", "level": "strict", "deadline_ms": 250, "seed": "9",
    "groups": ["UDP/53"], "use_cache": false})");
  ASSERT_EQ(body.messages.size(), 3U);
  EXPECT_EQ(body.messages[0],
            (request_message{
                .bytes = "\x01\x02", .dir = direction::client_to_server, .seconds = 0, .flow = 0}));
  EXPECT_EQ(body.messages[1],
            (request_message{
                .bytes = "\x03", .dir = direction::server_to_client, .seconds = 0.5, .flow = 7}));
  EXPECT_EQ(body.messages[2].bytes, "\x01\x02");
  EXPECT_EQ(body.mode, quality_mode::fast);
  EXPECT_EQ(body.level, validation_level::strict);
  EXPECT_EQ(body.deadline, std::chrono::milliseconds(250));
  EXPECT_EQ(body.seed, 9U);
  EXPECT_EQ(body.groups, std::vector<std::string>{"UDP/53"});
  EXPECT_FALSE(body.use_cache);
}

TEST(discover_body, a_binary_request_is_decoded_as_it_was_encoded) {
  discover_body sent;
  sent.messages = {{std::string("\0\xff", 2), direction::client_to_server, 0, 1},
                   {"", direction::server_to_client, -1.25, 2}};
  sent.name = "modbus";
  sent.mode = quality_mode::accurate;
  sent.level = validation_level::enterprise;
  sent.deadline = std::chrono::milliseconds(1500);
  sent.seed = 0;
  sent.groups = {"TCP/502"};
  sent.use_cache = false;
  EXPECT_EQ(body_in("application/x-protobuf", encode_body(sent)), sent);
}

TEST(discover_body, a_name_that_is_no_utf8_is_an_error_and_prints_nothing) {
  testing::internal::CaptureStderr();
  const error problem = rejection_of("application/x-protobuf", "\x1a\x01\xff");
  EXPECT_EQ(testing::internal::GetCapturedStderr(), "");
  EXPECT_EQ(problem.code, errc::bad_input);
}

TEST(discover_body, a_raw_capture_is_kept_unchanged) {
  EXPECT_EQ(body_in("application/vnd.tcpdump.pcap", "\xd4\xc3").capture, "\xd4\xc3");
  EXPECT_EQ(body_in("Application/Octet-Stream", "x").capture, "x");
  EXPECT_TRUE(mentions(rejection_of("application/octet-stream", ""), "empty"));
}

TEST(discover_body, bad_hex_names_the_message_and_the_character) {
  const auto error = json_rejection(R"({"messages": [{"hex": "00"}, {"hex": "0g"}]})");
  EXPECT_EQ(error.code, errc::bad_input);
  EXPECT_TRUE(mentions(error, "messages[1].hex, character 2")) << error.text;
}

TEST(discover_body, bad_base64_names_the_message) {
  const auto error = json_rejection(R"({"messages": [{"hex": "00"}, {"data": "!!"}]})");
  EXPECT_EQ(error.code, errc::bad_input);
  EXPECT_TRUE(mentions(error, "messages[1].data")) << error.text;
}

TEST(discover_body, an_invalid_value_is_named) {
  EXPECT_TRUE(mentions(json_rejection(R"({"mesages": []})"), "mesages"));
  EXPECT_TRUE(mentions(json_rejection(R"({"capture": "AAAA", "mode": "quick"})"), "quick"));
  EXPECT_TRUE(
      mentions(json_rejection(R"({"messages": [{"direction": "c2s"}]})"), "messages[0].hex"));
  EXPECT_TRUE(
      mentions(json_rejection(R"({"messages": [{"hex": "00", "t": "NaN"}]})"), "messages[0].t"));
  EXPECT_TRUE(mentions(json_rejection(R"({"messages": [{"hex": "00"}], "deadline_ms": -1})"),
                       "deadline_ms"));
  EXPECT_TRUE(
      mentions(json_rejection(R"({"capture": "AAAA", "messages": [{"hex": ""}]})"), "both"));
  EXPECT_TRUE(mentions(json_rejection("{}"), "no input"));
  EXPECT_EQ(json_rejection("").code, errc::bad_input);
  EXPECT_EQ(json_rejection("[").code, errc::bad_input);
  EXPECT_TRUE(mentions(rejection_of("text/plain", "x"), "text/plain"));
}

TEST(discover_body, a_request_over_a_limit_is_rejected_as_too_large) {
  const body_limits limits{64, 2, 3};
  const auto json = "application/json";
  EXPECT_EQ(rejection_of(json, std::string(65, ' '), limits).code, errc::too_large);
  EXPECT_EQ(rejection_of(json, R"({"messages": [{"hex": "00010203"}]})", limits).code,
            errc::too_large);
  EXPECT_EQ(rejection_of(json, R"({"messages": [{"hex":""},{"hex":""},{"hex":""}]})", limits).code,
            errc::too_large);
  EXPECT_EQ(
      body_in(json, R"({"messages": [{"hex": "000102"},{"hex":""}]})", limits).messages.size(), 2U);
}

TEST(discover_body, millions_of_empty_messages_are_rejected_before_they_take_memory) {
  std::string body;
  for (int count = 0; count < 1'000'000; ++count) body += std::string_view("\x12\x00", 2);
  EXPECT_EQ(rejection_of("application/x-protobuf", body).code, errc::too_large);
}

TEST(discover_body, deeply_nested_json_is_rejected) {
  EXPECT_EQ(json_rejection(std::string(100'000, '[')).code, errc::bad_input);
  std::string deep;
  for (int level = 0; level < 10'000; ++level) deep += "{\"messages\":";
  EXPECT_EQ(json_rejection(deep).code, errc::bad_input);
}

TEST(discover_body, json_deeper_than_16_levels_is_rejected_before_it_is_parsed) {
  const auto nested = [](std::string_view level, int count) {
    std::string text = R"({"messages":)";
    while (count-- > 0) text += level;
    return json_rejection(text);
  };
  for (const auto* level : {"[", "[0,", "['\"',"}) {
    EXPECT_FALSE(mentions(nested(level, 15), "depth")) << level;
    EXPECT_TRUE(mentions(nested(level, 16), "a depth of more than 16")) << level;
    EXPECT_EQ(nested(level, 16).code, errc::bad_input);
  }
}

TEST(discover_body, json_may_have_eight_values_for_each_allowed_message_and_64_more) {
  const body_limits limits{.messages = 1};
  std::string wrong_values = R"({"messages":[0)";
  for (int count = 2; count < 72; ++count) wrong_values += ",0";
  EXPECT_EQ(rejection_of("application/json", wrong_values + "]}", limits).code, errc::bad_input);
  EXPECT_EQ(rejection_of("application/json", wrong_values + ",0]}", limits).code, errc::too_large);
}

TEST(discover_body, corrupted_bytes_give_a_request_or_an_error) {
  discover_body sent;
  sent.messages.resize(
      20, {.bytes = "abc", .dir = direction::client_to_server, .seconds = 1, .flow = 3});
  const auto good = encode_body(sent);
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937_64 random(seed);
    auto body = good;
    for (int change = 0; change < 4; ++change) {
      body[random() % body.size()] = static_cast<char>(random());
    }
    const auto read = decode_body("application/x-protobuf", body, {});
    if (!read) {
      EXPECT_FALSE(read.error().text.empty());
    }
  }
}

TEST(apply_parameter, a_parameter_overrides_the_body_and_an_invalid_one_is_named) {
  discover_body request;
  request.mode = quality_mode::fast;
  EXPECT_FALSE(apply_parameter(request, "mode", "accurate"));
  EXPECT_EQ(request.mode, quality_mode::accurate);
  EXPECT_FALSE(apply_parameter(request, "deadline_ms", "0.5"));
  EXPECT_EQ(request.deadline, std::chrono::microseconds(500));
  EXPECT_FALSE(apply_parameter(request, "group", "UDP/53"));
  EXPECT_EQ(request.groups.size(), 1U);
  for (const auto* name : {"mode", "level", "deadline_ms", "seed", "use_cache", "modus"}) {
    EXPECT_TRUE(mentions(apply_parameter(request, name, "x"), name));
  }
  EXPECT_TRUE(apply_parameter(request, "deadline_ms", "inf"));
  EXPECT_TRUE(apply_parameter(request, "deadline_ms", "0"));
}

TEST(apply_parameter, fallbacks_have_any_order_without_duplicates_and_none_excludes_others) {
  discover_body body;
  EXPECT_FALSE(apply_parameter(body, "fallback", "partial,cached"));
  EXPECT_EQ(body.fallbacks, (fallback_order{fallback::partial, fallback::cached, fallback::none}));
  EXPECT_FALSE(apply_parameter(body, "fallback", "none"));
  EXPECT_EQ(body.fallbacks, fallback_order{});
  for (const auto* value :
       {"", "fast,fast", "cached,none", "cached,", "cached,fast,partial,fast", "quick"}) {
    EXPECT_EQ(apply_parameter(body, "fallback", value).code, errc::bad_input) << value;
  }
  EXPECT_FALSE(apply_parameter(body, "priority", "urgent"));
  EXPECT_EQ(body.priority, request_priority::urgent);
  EXPECT_EQ(apply_parameter(body, "priority", "high").code, errc::bad_input);
}

TEST(discover_body, priority_and_fallbacks_are_decoded_as_they_were_encoded) {
  for (const auto& order :
       {fallback_order{fallback::fast, fallback::none, fallback::none}, fallback_order{},
        fallback_order{fallback::partial, fallback::cached, fallback::fast}}) {
    discover_body sent;
    sent.messages.push_back(
        {.bytes = "abc", .dir = direction::client_to_server, .seconds = 0, .flow = 0});
    sent.priority = request_priority::background;
    sent.fallbacks = order;
    const auto decoded = decode_body("application/x-protobuf", encode_body(sent), {});
    ASSERT_TRUE(decoded) << decoded.error().text;
    EXPECT_EQ(*decoded, sent);
  }
}

TEST(group_of, messages_become_one_group_with_flows_and_openings) {
  discover_body request;
  for (int count = 0; count < 10; ++count) {
    auto& message = request.messages.emplace_back();
    message.bytes.assign(300, 'x');
    message.dir = direction::client_to_server;
    message.seconds = 5.0 + count;
    message.flow = 42;
  }
  request.messages.push_back(
      {.bytes = "answer", .dir = direction::server_to_client, .seconds = 5.5, .flow = 42});
  request.messages.push_back(
      {.bytes = "other", .dir = direction::client_to_server, .seconds = 6, .flow = 1});
  const auto group = group_of(request);
  EXPECT_EQ(group->name, "messages");
  ASSERT_EQ(group->flows.size(), 2U);
  EXPECT_EQ(group->flows[0].packets, 11U);
  EXPECT_EQ(group->flows[0].opening.size(), opening_limit::segments_per_direction + 1U);
  EXPECT_EQ(group->flows[0].opening[0].size, opening_limit::segment_bytes);
  EXPECT_EQ(group->flows[0].opening[0].wire_size, 300U);
  ASSERT_EQ(group->messages.size(), 12U);
  EXPECT_EQ(group->messages[1].since_start, std::chrono::seconds(1));
  EXPECT_EQ(group->messages[11].flow, 1U);
  EXPECT_EQ(group->payload(group->messages[10]).size(), 6U);
}

}  // namespace
}  // namespace troupe::wire
