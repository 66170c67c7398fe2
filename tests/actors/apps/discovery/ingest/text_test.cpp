// JSONL and hex lines.
#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <lzma.h>
#include <zstd.h>

#include "tests/actors/apps/discovery/ingest/ingest_reading.hpp"

namespace troupe::test {
namespace {

std::string line(const std::string& hex_digits, const std::string& more = "") {
  return R"({"protocol":"x","hex":")" + hex_digits +
         R"(","direction":"c2s","t":1.5,"fields":[{"hex":"ff","flow":9}],"flow":3)" + more + "}\n";
}

TEST(jsonl, lines_are_messages_of_one_group_named_by_the_file) {
  const auto result = must_read(
      text(line("0102") + R"({"flow":4,"t":0.25,"direction":"s2c","hex":"AABBCC"})" + "\r\n"), {},
      "folder/dns.small.jsonl");
  EXPECT_EQ(result.report.format, "JSONL");
  ASSERT_EQ(result.groups.size(), 1U);
  const auto& group = *result.groups[0];
  EXPECT_EQ(group.name, "dns");
  EXPECT_EQ(group.frames.kind, framing::method::preframed);
  ASSERT_EQ(group.messages.size(), 2U);
  EXPECT_EQ(payload_of(group, 0), hex("0102"));
  EXPECT_EQ(payload_of(group, 1), hex("aabbcc"));
  EXPECT_EQ(group.messages[1].source, 2U);
  EXPECT_EQ(group.messages[1].dir, direction::server_to_client);
  EXPECT_EQ(group.messages[1].flow, 1U);
  EXPECT_EQ(group.messages[1].since_start, std::chrono::milliseconds(-1250));
  EXPECT_EQ(group.flows[0].opening.size(), 1U);
}

TEST(jsonl, a_bad_line_is_rejected_with_its_number_and_the_other_lines_are_read) {
  const std::vector<std::pair<std::string, std::string>> bad = {
      {"{\"hex\":\"01\"\n", "not JSON"},
      {"[1]\n", "not a JSON object"},
      {line("0g"), "\"hex\": not a hexadecimal digit"},
      {line("012"), "\"hex\": an odd number of digits"},
      {line(""), "\"hex\": no bytes"},
      {R"({"direction":"c2s","t":0,"flow":1})"
       "\n",
       "no key \"hex\" with a text"},
      {R"({"hex":"01","t":0,"flow":1})"
       "\n",
       "no key \"direction\" with a text"},
      {R"({"hex":"01","direction":"c2s","flow":1})"
       "\n",
       "no key \"t\" with a number"},
      {R"({"hex":"01","direction":"c2s","t":0})"
       "\n",
       "no key \"flow\" with a number or a text"},
      {R"({"hex":"01","direction":"up","t":0,"flow":1})"
       "\n",
       "\"direction\" is neither \"c2s\" nor \"s2c\""},
      {R"({"hex":"01","direction":"c2s","t":1e300,"flow":1})"
       "\n",
       "\"t\" is out of range"},
      {std::string(200, '[') + "\n", "not JSON"},
      {std::string(100'000, '[') + "\n", "the JSON has a depth of more than 200"},
  };
  for (const auto& [wrong, reason] : bad) {
    const auto result = must_read(text(line("01") + wrong + line("03")));
    ASSERT_EQ(result.report.rejected.size(), 1U) << wrong;
    EXPECT_EQ(result.report.rejected[0].reason, reason);
    EXPECT_EQ(result.report.rejected[0].first_place, "line 2");
    ASSERT_EQ(result.groups[0]->messages.size(), 2U);
    EXPECT_EQ(result.groups[0]->messages[1].source, 3U);
  }
}

TEST(jsonl, a_file_with_only_bad_lines_is_rejected) {
  const auto reason = must_reject(text("{\"hex\":1}\n"));
  EXPECT_NE(reason.find("no key \"hex\""), std::string::npos) << reason;
  EXPECT_NE(reason.find("line 1"), std::string::npos) << reason;
}

TEST(jsonl, a_line_over_the_limit_is_skipped) {
  const auto result =
      must_read(text(line("01") + "{" + std::string(5'000'000, ' ') + "\n" + line("03")));
  ASSERT_EQ(result.report.rejected.size(), 1U);
  EXPECT_EQ(result.report.rejected[0].first_place, "line 2");
  EXPECT_EQ(result.groups[0]->messages.size(), 2U);
}

TEST(jsonl, gzip_and_a_last_line_without_line_end_are_read) {
  auto content = line("01") + line("02");
  content.pop_back();
  const auto result = must_read(gzip(text(content)));
  EXPECT_EQ(result.report.format, "gzip, JSONL");
  EXPECT_EQ(result.groups[0]->messages.size(), 2U);
}

// Returns the directions of the first and of the last two of 3,000 entries, of which only the last has `late`.
std::string directions_with(const std::string& usual, const std::string& late) {
  std::string content;
  for (int i = 1; i <= 3000; ++i)
    content += concat(
        {"{", i < 3000 ? usual : late, R"("data": "55aa01b)", std::to_string(10000 + i), "\"}\n"});
  const auto result = must_read(text(content), {.log = {.keeps_lines = true}});
  const std::vector<message>& messages = result.groups.at(0)->messages;
  return concat({to_string(messages.at(0).dir), " ", to_string(messages.at(2998).dir), " ",
                 to_string(messages.at(2999).dir)});
}

TEST(json_log, a_sender_that_first_appears_behind_the_sample_gets_its_direction) {
  EXPECT_EQ(directions_with(R"("from": "panel",)", R"("from": "pump",)"), "c2s c2s s2c");
  EXPECT_EQ(directions_with(R"("dir": "out",)", R"("dir": "in",)"), "c2s c2s s2c");
  EXPECT_EQ(directions_with(R"("dir": "in",)", R"("dir": "out",)"), "s2c s2c c2s");
  EXPECT_EQ(directions_with(R"("dir": 0,)", R"("dir": 1,)"), "c2s c2s s2c");
  EXPECT_EQ(directions_with(R"("type": "rx",)", R"("type": "tx",)"), "s2c s2c c2s");
  EXPECT_EQ(directions_with(R"("kind": "request",)", R"("kind": "response",)"), "c2s c2s s2c");
  EXPECT_EQ(directions_with("", R"("dir": "rx",)"), "c2s c2s s2c");
}

TEST(json_log, a_late_value_that_is_no_other_sender_changes_no_direction) {
  EXPECT_EQ(directions_with(R"("type": "tx",)", R"("type": "retry",)"), "c2s c2s c2s");
  EXPECT_EQ(directions_with(R"("dir": "out",)", R"("dir": "OUT",)"), "c2s c2s c2s");
  EXPECT_EQ(directions_with(R"("from": "panel",)", R"("from": " Panel.",)"), "c2s c2s c2s");
  EXPECT_EQ(directions_with(R"("role": "device",)", R"("role": "device",)"), "c2s c2s c2s");
  EXPECT_EQ(directions_with(R"("room": "hall",)", R"("room": "attic",)"), "c2s c2s c2s");
  EXPECT_EQ(directions_with(R"("op": "read",)", R"("op": "read",)"), "c2s c2s c2s");
  EXPECT_EQ(directions_with(R"("mode": "write",)", R"("mode": "in",)"), "c2s c2s c2s");
  EXPECT_EQ(directions_with(R"("dir": "out",)", R"("dir": "error",)"), "c2s c2s c2s");
  EXPECT_EQ(directions_with(R"("from": "panel",)", R"("from": "unknown",)"), "c2s c2s c2s");
  EXPECT_EQ(directions_with(R"("from": "?",)", R"("from": "panel",)"), "c2s c2s c2s");
}

TEST(json_log, a_third_late_sender_gets_no_direction_and_a_note) {
  std::string content;
  for (int i = 1; i <= 3000; ++i) {
    const char* const late = i == 2999 ? "valve" : "pump";
    content += concat({R"({"from": ")", i < 2998 ? "panel" : late, R"(", "data": "55aa01b)",
                       std::to_string(10000 + i), "\"}\n"});
  }
  const auto result = must_read(text(content), {.log = {.keeps_lines = true}});
  const std::vector<message>& messages = result.groups.at(0)->messages;
  EXPECT_EQ(messages.at(2997).dir, direction::server_to_client);
  EXPECT_EQ(messages.at(2998).dir, direction::client_to_server);
  EXPECT_EQ(messages.at(2999).dir, direction::server_to_client);
  EXPECT_NE(join(result.report.notes, " ").find("neither of the two senders"), std::string::npos);
}

TEST(logs, a_group_says_whether_its_clock_lacks_a_zone) {
  const auto lacks_zone = [](std::string_view before, std::string_view time, std::string_view after,
                             std::string content = "") {
    for (const char* bytes : {"55 aa 01 0b", "55 aa 02 1c", "55 aa 03 2d"})
      content += concat({before, time, after, bytes, before.empty() ? "\n" : "\"}\n"});
    return must_read(text(content)).groups.at(0)->lacks_time_zone;
  };
  const std::pair<const char*, bool> times[] = {{"2026-01-14 09:00:00", true},
                                                {"20260114T090000", true},
                                                {"2026-01-14T09:00:00Z", false},
                                                {"20260114T090000Z", false},
                                                {"2026-01-14T09:00:00+01:00", false},
                                                {"2026-01-14 09:00:00 UTC", false},
                                                {"1768381200.5", false},
                                                {"1768381200500", false}};
  for (const auto& [time, expected] : times) {
    EXPECT_EQ(lacks_zone("", time, " RX "), expected) << time;
    EXPECT_EQ(lacks_zone("", time, ",", "time,data\n"), expected) << time;
    EXPECT_EQ(lacks_zone(R"({"time": ")", time, R"(", "data": ")"), expected) << time;
  }
  EXPECT_TRUE(lacks_zone("", "202601140900", ",", "time,data\n"));
}

TEST(json_log, json_that_is_too_deep_or_too_large_is_rejected_by_its_limit) {
  const auto nested = [](std::size_t depth) {
    return std::string(depth, '[') + std::string(depth, ']');
  };
  EXPECT_NE(must_reject(text(nested(201))).find("depth of more than 200"), std::string::npos);
  EXPECT_EQ(must_reject(text(nested(200))).find("depth"), std::string::npos);
  const std::string entry = "{\"data\": \"55aa01b2\"}\n";
  const auto result =
      must_read(text(concat({entry, entry, R"({"data": "55aa", "x": )", nested(200), "}\n"})));
  EXPECT_NE(result.report.rejected.at(0).reason.find("depth of more than 200"), std::string::npos);
  EXPECT_NE(must_reject(text(concat({R"({"data": ")", std::string(2 << 20, 'g'), "\"}"})))
                .find("first 1 MiB"),
            std::string::npos);
}

TEST(hex_lines, a_count_of_bits_before_a_code_is_no_byte) {
  const auto result = must_read(text("32 a1c5e380\n32 a1c50f12\n28 a1c577b0\n32 a1c5d9e4\n"));
  EXPECT_EQ(payload_of(*result.groups.at(0), 0), hex("a1c5e380"));
  EXPECT_EQ(payload_of(*result.groups.at(0), 2), hex("a1c577b0"));
  const auto spaced = must_read(text("32 a1 c5 e3 80\n32 a1 c5 0f 12\n32 a1 c5 77 b0\n"));
  EXPECT_EQ(payload_of(*spaced.groups.at(0), 0), hex("32a1c5e380"))
      << "it is written like the bytes";
}

TEST(hex_lines, a_count_of_bits_that_may_be_a_byte_is_not_left_out_in_silence) {
  for (const char* content :
       {"32 a1c5e380\n32 a1c50f12\n32 a1c577b0\n", "a1c5e380,32\na1c50f12,32\na1c577b0,32\n"})
    EXPECT_NE(join(must_read(text(content)).report.warnings, " ").find("--columns data"),
              std::string::npos)
        << content;
  const auto stated =
      must_read(text("32 a1c5e380\n32 a1c50f12\n32 a1c577b0\n"), {.log = {.columns = "data"}});
  EXPECT_EQ(payload_of(*stated.groups.at(0), 0), hex("32a1c5e380"));
}

TEST(hex_lines, a_count_of_bits_is_sure_if_it_follows_several_sizes) {
  const auto result = must_read(text("32 a1c5e380\n24 a1c50f\n32 a1c577b0\n40 a1c5d9e4f1\n"));
  EXPECT_EQ(payload_of(*result.groups.at(0), 1), hex("a1c50f"));
  EXPECT_EQ(result.report.warnings, std::vector<std::string>());
}

TEST(hex_lines, a_first_byte_counts_no_bits_if_the_word_has_more) {
  const auto result = must_read(text("55 aa01c5e380b2f1\n55 aa02c50f12c3e7\n55 aa03c577b0d4a9\n"));
  EXPECT_EQ(payload_of(*result.groups.at(0), 0), hex("55aa01c5e380b2f1"));
}

TEST(packed_input, zstd_and_xz_end_at_the_limit_of_what_they_unpack_to) {
  std::string content;
  for (int i = 0; i < 1000; ++i) content += "55aa0102\n";
  const bytes plain = text(content);
  bytes zstd(1024);
  zstd.resize(ZSTD_compress(zstd.data(), zstd.size(), plain.data(), plain.size(), 3));
  bytes xz(1024);
  std::size_t xz_size = 0;
  ASSERT_EQ(lzma_easy_buffer_encode(1, LZMA_CHECK_CRC32, nullptr, plain.data(), plain.size(),
                                    xz.data(), &xz_size, xz.size()),
            LZMA_OK);
  xz.resize(xz_size);
  for (const bytes& packed : {zstd, xz}) {
    const auto whole = must_read(packed, {.input_limit_bytes = 9000});
    EXPECT_EQ(whole.report.problem, "");
    EXPECT_EQ(whole.report.packets, 1000U);
    EXPECT_EQ(must_read(packed, {.input_limit_bytes = 8999}).report.problem,
              "over the limit of 8999 bytes");
  }
}

TEST(logs, pieces_are_joined_although_their_bytes_count_up_and_so_satisfy_xor) {
  std::string log;
  for (std::size_t i = 0; i < 64; ++i) {
    const std::size_t size = 40 + i % 4 * 10;
    bytes frame{0x55, 0xaa, 0, static_cast<std::uint8_t>(size - 4)};
    while (frame.size() < size) frame.push_back(static_cast<std::uint8_t>(frame.size() + size));
    log += concat(
        {to_hex(std::span(frame).first(20)), "\n", to_hex(std::span(frame).subspan(20)), "\n"});
  }
  EXPECT_EQ(must_read(text(log)).report.packets, 64U);
}

TEST(hex_lines, every_line_is_a_message_except_blank_lines_and_comments) {
  const auto result = must_read(text("# two messages\n\n0a0B 0c\r\n\nxyz\nff"), {}, "two.txt");
  EXPECT_EQ(result.report.format, "hex lines");
  const auto& group = *result.groups[0];
  EXPECT_EQ(group.name, "two");
  ASSERT_EQ(group.messages.size(), 2U);
  EXPECT_EQ(payload_of(group, 0), hex("0a0b0c"));
  EXPECT_EQ(group.messages[0].source, 3U);
  EXPECT_EQ(group.messages[1].source, 6U);
  ASSERT_EQ(result.report.rejected.size(), 1U);
  EXPECT_EQ(result.report.rejected[0].first_place, "line 5");
}

TEST(logs, lines_may_end_with_carriage_returns_and_follow_much_other_text) {
  std::string log;
  for (int i = 0; i < 5000; ++i) log += "the device is booting\r";
  for (int i = 0; i < 2; ++i) log += "Tx: 55 aa 01 02\rRx: 55 aa 03 04\r";
  EXPECT_EQ(must_read(text(log)).report.read_as,
            "hex log, 5004 lines (5000 without bytes), directions from Tx/Rx, no times");
}

TEST(hex_lines, prose_is_rejected) {
  EXPECT_NE(must_reject(text("Dear reader,\nthis is no capture.\n")).find("not a capture"),
            std::string::npos);
}

TEST(texts, a_message_over_the_limit_is_truncated_and_the_rest_is_counted) {
  ingest_options options;
  options.message_limit_bytes = 100;
  const auto result = must_read(text(line(std::string(300, 'a'))), options);
  EXPECT_EQ(result.groups[0]->messages[0].size, 100U);
  ASSERT_EQ(result.groups[0]->unused.size(), 1U);
  EXPECT_EQ(result.groups[0]->unused[0].bytes, 50U);
}

TEST(texts, an_opening_over_its_budget_is_counted) {
  ingest_options options;
  options.opening_budget_bytes = 3;
  const auto result = must_read(text(line("0102") + line("0304")), options);
  const auto& group = *result.groups[0];
  EXPECT_EQ(group.messages.size(), 2U);
  EXPECT_EQ(group.flows[0].opening.size(), 1U);
  ASSERT_EQ(group.unused.size(), 1U);
  EXPECT_EQ(group.unused[0].bytes, 2U);
  EXPECT_EQ(group.unused[0].first_place, "line 2");
}

TEST(texts, a_text_over_its_budget_is_sampled) {
  std::string content;
  for (int i = 0; i < 1000; ++i) content += line("0102");
  ingest_options options;
  options.group_budget_messages = 10;
  const auto result = must_read(text(content), options);
  EXPECT_EQ(result.groups[0]->messages.size(), 10U);
  EXPECT_EQ(result.groups[0]->messages_seen, 1000U);
  EXPECT_EQ(result.groups[0]->unused[0].messages, 990U);
  EXPECT_EQ(result.groups[0]->unused[0].first_place.rfind("line ", 0), 0U);
}

}  // namespace
}  // namespace troupe::test
