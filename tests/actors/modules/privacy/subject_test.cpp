#include "actors/modules/privacy/subject.hpp"

#include <troupe/support/text.hpp>

#include <gtest/gtest.h>

#include <random>

namespace troupe::privacy {
namespace {

using namespace std::string_view_literals;

bool is_candidate(const subject_matcher& subject, std::string_view bytes) {
  const std::string& address = subject.address_bytes();
  bool found = false;
  visit_candidates_in_bytes(
      bytes, {{subject.text().size()}, {4, 16}}, [&](subject_kind kind, std::string_view each) {
        found |= kind == subject_kind::address
                     ? each == address
                     : address.empty() && equal_ignoring_case(each, subject.text());
      });
  return found;
}

void expect_mentions(const char* subject, std::initializer_list<std::string_view> matches,
                     std::initializer_list<std::string_view> others) {
  const subject_matcher matcher(subject);
  for (const std::string_view text : matches) {
    EXPECT_TRUE(matcher.occurs_in(text)) << text;
    EXPECT_TRUE(is_candidate(matcher, text)) << text;
    EXPECT_FALSE(matcher.occurs_in(matcher.redact(text))) << text;
  }
  for (const std::string_view text : others) EXPECT_EQ(matcher.redact(text), text);
}

TEST(a_subject, is_found_in_each_spelling_of_ipv4_and_in_no_other_address) {
  expect_mentions("10.0.0.1",
                  {"10.0.0.1", "from 10.0.0.1.", "10.0.0.1:80", "10.0.0.1.443", "010.000.000.001",
                   "::ffff:10.0.0.1", "[::FFFF:a00:1]:80", "host10.0.0.1", "a\\n10.0.0.1",
                   "\\x0910.0.0.1", "a%2010.0.0.1", "1.0.0.10.in-addr.arpa", "10.0.0.2-10.0.0.1",
                   "12:30:10.0.0.1", "...10.0.0.1", "64:ff9b::10.0.0.1"},
                  {"10.0.0.12", "110.0.0.1", "10.0.0", "10.0.0.1000", "1.10.0.0.1", "10.0.0.1.2.3",
                   "::ffff:a00:12", ""});
  expect_mentions("172.16.0.1", {R"(\\172.16.0.1\share)", R"(C:\172.16.0.1)"}, {});
}

TEST(a_subject, is_a_candidate_as_bytes_and_as_a_pseudonym_within_a_word) {
  for (const std::string_view bytes :
       {"x\xcb\x01\x71\x07"sv, "cb 01 71 07"sv, R"(\\313\\001q\\007)"sv})
    EXPECT_TRUE(is_candidate(subject_matcher("203.1.113.7"), bytes)) << bytes;
  EXPECT_TRUE(is_candidate(subject_matcher("ip-5f0c2a9e41d7b386"), "xIP-5F0c2a9e41d7b386x"));
  EXPECT_FALSE(is_candidate(subject_matcher("ann"), "ann-marie, joann"));
}

TEST(a_subject, is_found_in_each_spelling_of_ipv6_and_in_no_other_address) {
  expect_mentions(
      "2001:db8::1",
      {"2001:DB8::1", "2001:0db8:0000:0000:0000:0000:0000:0001", "[2001:db8:0::1]:443",
       "src:2001:db8::1", "2001:db8::1%eth0", "2001:db8::1.443", "2001:db8::1: down",
       "2001:db8:0:0:0:0:0:1:443", "2001:db8::0.0.0.1", "\\t2001:db8::1"},
      {"2001:db8::12", "2001:db8::1:1", "2001:db8::1a", "1:2001:db8::1", "12001:db8::1"});
  for (const char* text : {"std::abs", "dead::beef", "12:30:45", "02:00:5e:10:00:01",
                           "::", "00:11:22:33:44:55:66:77:88:99:aa:bb:cc:dd:ee:ff"})
    EXPECT_TRUE(find_addresses(text).empty()) << text;
}

TEST(a_subject, is_found_by_its_name_only_as_a_whole_word) {
  expect_mentions("ann", {"ann", "Ask Ann.", "ann@example.org", "“ann”", "a\\nann"},
                  {"anna", "joann", "ann_2", "année", "éann", "ann-marie", "jo-ann", "ann.lee"});
  expect_mentions("ann", {"-ann-", "so...ann", "ann--yes"}, {});
  expect_mentions("1", {}, {"1", "10.0.0.1", "port 1"});
  EXPECT_EQ(subject_matcher("ann", {}, 7).redact("ann, anna, ANN"), "erased-7, anna, erased-7");
  EXPECT_FALSE(subject_matcher("ann").is_user("ann lee"));
}

TEST(a_subject, is_found_in_bytes_however_they_are_printed) {
  const subject_matcher matcher("10.0.0.1");
  for (const std::string_view bytes :
       {"x\x0a\0\0\x01y"sv, "0x0A000001"sv, "first 45 0a 00 00 01 ..."sv,
        R"(ip: "\n\000\000\001")"sv, R"(\\x0a\\x00\\x00\\x01)"sv, "31302e302e302e31"sv})
    EXPECT_TRUE(matcher.occurs_in_bytes(bytes)) << bytes;
  for (const std::string_view bytes :
       {"\x0a\0\0\x0c"sv, "f0a000001f"sv, "0a00, 0001"sv, "31302e302e302e3132"sv})
    EXPECT_FALSE(matcher.occurs_in_bytes(bytes)) << bytes;
}

TEST(a_subject, is_rejected_if_it_looks_like_a_mistyped_address) {
  for (const char* text : {"", " ", "10.0.0.256", "10.0.0", "10.0.0.0/8", "10.0.0.1:80",
                           "2001:db8:::1", "[::1]:80", "a\nb", "\xff"})
    EXPECT_FALSE(canonical_subject(text)) << text;
  EXPECT_FALSE(canonical_subject(std::string(257, 'x')));
  EXPECT_TRUE(canonical_subject(std::string(256, 'x')));
  EXPECT_EQ(*canonical_subject(" [FE80:0::1%eth0]\n"), "fe80::1");
  EXPECT_EQ(*canonical_subject("::ffff:a00:1"), "10.0.0.1");
}

TEST(a_subject, that_is_any_address_is_told_from_its_neighbour) {
  const auto seed = std::random_device{}();
  std::mt19937 random(seed);
  for (int round = 0; round < 5000; ++round) {
    std::string bytes(round % 2 == 0 ? 4 : 16, '\0');
    for (char& byte : bytes) byte = static_cast<char>(random() % 3 == 0 ? random() : 0);
    bytes[0] = ' ';
    const std::string own = address_text(bytes);
    ++bytes.back();
    const std::string other = address_text(bytes);
    ASSERT_EQ(subject_matcher(own).redact(concat({other, ",", own, ". ", other})),
              concat({other, ",erased-0. ", other}))
        << "seed " << seed;
  }
}

}  // namespace
}  // namespace troupe::privacy
