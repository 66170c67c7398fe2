#include "actors/apps/assessment/assess.hpp"

#include <gtest/gtest.h>
#include <troupe/rng.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/apps/assessment/paragraph.hpp"
#include "actors/apps/assessment/redaction.hpp"

namespace troupe::assessment {
namespace {

using namespace std::string_literals;
using dialogue =
    std::vector<std::string>;  // Client and server take turns; an empty turn is skipped.

traffic_group group_of(const dialogue& turns) {
  traffic_group group;
  group.l4 = transport::tcp;
  group.flows.resize(1);
  for (std::size_t index = 0; index < turns.size(); ++index) {
    if (turns[index].empty()) continue;
    const message each{.dir = static_cast<direction>(index % 2),
                       .offset = static_cast<std::uint32_t>(group.bytes.size()),
                       .size = static_cast<std::uint32_t>(turns[index].size()),
                       .source = index + 1};
    group.messages.push_back(each);
    group.flows[0].opening.push_back({each.dir, each.offset, each.size});
    group.bytes.insert(group.bytes.end(), turns[index].begin(), turns[index].end());
  }
  group.opening_bytes = group.bytes;
  return group;
}

std::string_view gravest(const dialogue& turns, check_id check) {
  const group_assessment report = assess(group_of(turns), {});
  const auto first = std::ranges::find(report.points, check, &point::check);
  return first == report.points.end() ? "none" : to_string(first->level);
}

std::string hello_of(char kind, char minor, char suite = 0x2f) {
  return concat({"\x16\x03\x01\x00\x2a"s,
                 {&kind, 1},
                 "\0\0\x26\x03"s,
                 {&minor, 1},
                 std::string(34, '\0'),
                 {&suite, 1},
                 "\0"s});
}

TEST(an_assessment, finds_and_masks_each_form_of_secret) {
  for (const dialogue& turns : std::vector<dialogue>{
           {"USER ann\r\n", "331 go on\r\n", "PASS ZZZZZZZZ\r\n", "530 ZZZZZZZZ is wrong\r\n"},
           {"a1 LOGIN ann \"ZZZZ ZZZZ\"\r\n"},
           {"AUTH LOGIN\r\n", "334\r\n", "YW5u\r\n", "334\r\n", "ZZZZZZZZ\r\n"},
           {"USER ann\r\nPASS ZZ\r\nNOOP\r\nPASS ZZZ\r\n"},
           {"AUTH ZZZZZZZZ\r\n"},
           {"*5\r\n$5\r\nHELLO\r\n$1\r\n3\r\n$4\r\nAUTH\r\n$3\r\nann\r\n$4\r\nZZZZ\r\n"},
           {"GET / HTTP/1.1\r\nAuthoriz", "", "ation: Bearer ZZZZ", "", "ZZZZ\r\n"},
           {"GET /?user=ann&api_key=ZZZZ&b=1 HTTP/1.1\r\n"},
           {R"({"wifiPassword": "ZZ\"ZZ"})"},
           {"<a:Password>ZZZZ</a:Password>"},
           {R"(<a:Password Type="text">ZZZZ</a:Password>)"},
           {"<password><![CDATA[ZZZZ]]></password>"},
           {"<login password='ZZZZ'/>"},
           {R"({"body":"{\"password\":\"ZZZZ\"}"})"},
           {"user%5Bpassword%5D=ZZZZ&password2=ZZZ&user_pass=ZZZZZ"},
           {"CONNECT\nlogin:ann\npasscode:ZZZZ\n\n"},
           {"a1 LOGIN {3}\r\n", "+\r\n", "ann {4}\r\n", "+\r\n", "ZZZZ\r\n"},
           {"AUTH ZZZ\r\n", "-WRONGPASS\r\n", "AUTH ZZZZ\r\n"},
           {"open rtsp://ann:ZZZZ@camera/"},
           {"ALTER ROLE ann PASSWORD 'ZZ''ZZ'"},
           {"ann\r\n", "Password: ", "Z", "", "Z", "", "\r\n"},
           {"\x30\x13\x02\x01\x01\x60\x0e\x02\x01\x03\x04\x03o=x\x80\x04ZZZZ"},
           {"\x30\x0b\x02\x01\x01\x04\x04ZZZZ\xa0\0"s},
           {"\x05\x01\x02", "\x05\x02", "\x01\x03joe\x04ZZZZ"}}) {
    SCOPED_TRACE(turns[0]);
    EXPECT_EQ(gravest(turns, check_id::cleartext_secret), "high");
    const traffic_group masked = redacted(group_of(turns));
    EXPECT_EQ(std::ranges::count(masked.bytes, 'Z') + std::ranges::count(masked.opening_bytes, 'Z'),
              0);
    EXPECT_TRUE(as_text(masked.bytes).starts_with(turns[0].substr(0, 3)));
  }
}

TEST(an_assessment, takes_no_placeholder_mechanism_or_challenge_for_a_secret) {
  for (const char* text :
       {"AUTH TLS\r\n", "250-AUTH PLAIN LOGIN\r\n", "password=&a=1", "password=****",
        "bypass=always", "AUTH OK\n", "PASS all 12 tests\n", "PWD=/srv/ann2/my_app",
        "Authorization: Digest response=\"0123abcd\"\r\n", "a1 OK LOGIN is complete\r\n"})
    EXPECT_EQ(gravest({text}, check_id::cleartext_secret), "none") << text;
  EXPECT_EQ(gravest({"USER anonymous\r\nPASS guest\r\n"}, check_id::cleartext_secret), "low");
}

TEST(an_assessment, weighs_a_label_or_count_below_a_password) {
  for (const char* text : {"pass=120 fail=3", R"({"lostPassword":"Lost your password?"})"})
    EXPECT_EQ(gravest({text}, check_id::cleartext_secret), "medium") << text;
  for (const char* text : {"pass=1234", R"({"password":1234})"})
    EXPECT_EQ(gravest({text}, check_id::cleartext_secret), "high") << text;
}

TEST(an_assessment, sees_through_a_mask_that_leaves_text_printable) {
  const auto masked = [](const std::string& text, char key) {
    dialogue turns{"1" + text, "2" + text, "3" + text, "4" + text};
    for (std::string& turn : turns)
      for (char& byte : turn) byte = static_cast<char>(byte ^ key);
    return turns;
  };
  const std::string login = " is the user who logs in with password=opensesame and goes on";
  EXPECT_EQ(gravest(masked(login, 0x5a), check_id::xor_mask), "high");
  EXPECT_EQ(gravest(masked(login, 0x5a), check_id::cleartext_secret), "high");
  EXPECT_EQ(gravest(masked(login, 0), check_id::xor_mask), "none");
  EXPECT_EQ(
      gravest(masked("READTHESTATUSOFTHEDEVICEANDTHENSENDITTOALLOTHERS", 0), check_id::xor_mask),
      "none");
}

TEST(an_assessment, weighs_a_version_in_use_above_an_offered_one) {
  const std::map<std::string, std::string_view> levels{
      {hello_of(2, 2), "high"},
      {hello_of(2, 3), "none"},
      {hello_of(1, 2), "medium"},
      {hello_of(1, 3), "none"},
      {"SSH-1.5-x\n", "high"},
      {"SSH-1.99-x\n", "medium"},
      {"SSH-2.0-x\n", "none"},
      {"\0\0\0\x20\xffSMBs"s, "high"},
      {"\0\0\0\x20\xffSMBr\0\0\0\0\x18"s, "low"},
      {"\0\0\0\x40\xfeSMB@"s, "none"},
      {"\x30\x08\x02\x01\0\x04\x01p\xa0\0"s, "medium"},
      {"\x30\x05\x02\x01\x03\x30\0"s, "none"}};
  for (const auto& [bytes, level] : levels)
    EXPECT_EQ(gravest({bytes}, check_id::obsolete_version), level) << bytes;
}

TEST(an_assessment, trusts_tls_neither_with_a_null_cipher_nor_for_what_came_before_it) {
  EXPECT_EQ(gravest({hello_of(1, 3), hello_of(2, 3)}, check_id::no_encryption), "none");
  EXPECT_EQ(gravest({hello_of(1, 3), hello_of(2, 3, 2)}, check_id::no_encryption), "high");
  EXPECT_EQ(gravest({hello_of(2, 3, '\xb4')}, check_id::no_encryption), "high");
  const std::string dtls =
      concat({"\x16\xfe\xfd", std::string(10, '\0'), "\x02", std::string(11, '\0'), "\xfe\xfd",
              std::string(34, '\0'), "\x02"});
  EXPECT_EQ(gravest({dtls}, check_id::no_encryption), "high");
  EXPECT_EQ(gravest({"AUTH PLAIN ZZZZZZZZ\r\nSTARTTLS\r\n", "220\r\n", hello_of(1, 3)},
                    check_id::cleartext_secret),
            "high");
}

TEST(an_assessment, does_not_take_a_flow_for_encrypted_because_of_one_datagram) {
  traffic_group group = group_of({hello_of(1, 3), "lamp is on", "door is open", "pump is off"});
  group.l4 = transport::udp;
  EXPECT_TRUE(assess(group, {}).has(check_id::no_encryption));
}

TEST(an_assessment, knows_personal_data_by_its_form_and_its_context) {
  const std::map<std::string, std::string_view> levels{
      {"card=4111 1111 1111 1111", "high"}, {"card=4111 1111 1111 1112", "none"},
      {"id=4111111111111111", "low"},       {"to ann@example.org", "medium"},
      {"to ann@cs.example.org", "medium"},  {"Message-ID: <a1@example.org>", "none"},
      {"GET /logo@2x.png", "none"},         {"$GPGLL,5012.34,N,00812.34,E", "medium"},
      {R"({"lat": 50.1234})", "medium"}};
  for (const auto& [bytes, level] : levels)
    EXPECT_EQ(gravest({bytes}, check_id::personal_data), level) << bytes;
}

TEST(an_assessment, needs_five_sessions_that_count_up) {
  dialogue turns{"session=98;", "session=99;", "session=100;", "session=101;"};
  EXPECT_EQ(gravest(turns, check_id::predictable_session), "none");
  turns.emplace_back("session=102;");
  EXPECT_EQ(gravest(turns, check_id::predictable_session), "medium");
  EXPECT_EQ(gravest({join(turns, "")}, check_id::predictable_session), "none");
  std::swap(turns[1], turns[3]);
  EXPECT_EQ(gravest(turns, check_id::predictable_session), "none");
}

TEST(an_assessment, leaves_all_open_for_random_bytes_and_for_a_flow_without_payload) {
  rng random(1);
  dialogue noise(200, std::string(1000, '\0'));
  for (std::string& bytes : noise)
    std::ranges::generate(bytes, [&] { return static_cast<char>(random()); });
  for (const dialogue& turns : {noise, dialogue{}}) {
    for (const check_outcome& outcome : assess(group_of(turns), {}).outcomes) {
      EXPECT_EQ(outcome.status, check_status::not_assessed);
      EXPECT_NE(outcome.reason, "");
    }
  }
  EXPECT_TRUE(paragraph_of(group_of({}), {}, {}).ends_with("nothing was assessed."));
}

TEST(an_assessment, says_not_seen_only_if_all_was_read) {
  traffic_group group = group_of({"hello there\n"});
  EXPECT_EQ(assess(group, {}).outcome(check_id::cleartext_secret).status, check_status::not_seen);
  group.unused.push_back({"over the budget", 1, 10, ""});
  EXPECT_EQ(assess(group, {}).outcome(check_id::cleartext_secret).status,
            check_status::not_assessed);
}

}  // namespace
}  // namespace troupe::assessment
