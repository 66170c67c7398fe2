#include <gtest/gtest.h>
#include <troupe/support/text.hpp>

#include "actors/apps/detection/records/record_file.hpp"

namespace troupe::detection {
namespace {

using namespace std::chrono_literals;

struct table_content {
  std::vector<flow_record> flows;
  std::string unused;
};

table_content read_table(std::string_view text, const std::string& zone = "UTC") {
  table_content out;
  record_order order([&](flow_record&& flow) { out.flows.push_back(std::move(flow)); });
  const result<time_zone> loaded = time_zone::load(zone);
  record_file file(order, *loaded);
  file.expect(as_bytes(text));
  for (std::size_t offset = 0; offset < text.size(); ++offset)
    file.feed(as_bytes(text.substr(offset, 1)));
  out.unused = join(file.finish(), "; ", [](const unused_input& each) { return each.reason; });
  order.finish();
  return out;
}

constexpr std::string_view vpc_request =
    "2 42 eni-1 10.0.0.1 10.0.0.2 40000 443 6 5 300 1700000000 1700000002 ACCEPT OK";
constexpr std::string_view vpc_reply =
    "2 42 eni-1 10.0.0.2 10.0.0.1 443 40000 6 4 900 1700000000 1700000002 ACCEPT OK";

TEST(cloudwatch, each_export_gives_the_same_connection) {
  const std::vector<std::array<std::string_view, 3>> forms{
      {"2023-11-14T22:13:20.000Z ", "\n2023-11-14T22:13:20.000Z ", "\n"},
      {"timestamp,message\n1700000000000,", "\n1700000000000,", "\n"},
      {"\xef\xbb\xbf\"@timestamp\";\"@message\"\r\n\"2023-11-14 22:13:20.000\";\"",
       "\"\r\n\"2023-11-14 22:13:20.000\";\"", "\"\r\n"},
      {"message,timestamp,logStreamName\n", ",1,eni-1-all\n", ",1,eni-1-all\n"},
      {"2023-11-14T22:13:20+00:00 eni-1-all ", "\n2023-11-14T22:13:20+00:00 eni-1-all ", ""},
      {R"({"logStream":"eni-1-all","logEvents":[{"message":")", R"("},{"message":")", "\"}]}\n"},
      {"{\n  \"events\": [\n    {\n      \"timestamp\": 1,\n      \"message\": \"",
       "\"\n    },\n    {\n      \"message\": \"", "\"\n    }\n  ]\n}\n"},
      {"version account-id interface-id srcaddr dstaddr srcport dstport protocol packets bytes "
       "start end action log-status\n2023-11-14T22:13:20.000Z ",
       "\n2023-11-14T22:13:20.000Z ", "\n"}};
  for (const auto& [before, between, after] : forms) {
    const std::string text = concat({before, vpc_request, between, vpc_reply, after});
    const table_content content = read_table(text);
    EXPECT_EQ(record_file::sniff(as_bytes(text)), "AWS VPC flow log") << text;
    EXPECT_EQ(content.unused, "") << text;
    ASSERT_EQ(content.flows.size(), 1U) << text;
    const flow_record& flow = content.flows[0];
    EXPECT_EQ(std::tie(flow.key.target_port, flow.start, flow.sent.bytes, flow.received.bytes),
              std::tuple(443, 1'700'000'000s, 300.0F, 900.0F));
  }
}

TEST(cloudwatch, a_message_that_is_cut_or_has_another_format_is_named) {
  const auto unused_by = [](std::string_view message) {
    return read_table(concat({"timestamp,message\n1,", vpc_request, "\n1,", message})).unused;
  };
  EXPECT_NE(unused_by(vpc_reply.substr(0, 36)).find("line 3: it has 7 columns"), std::string::npos);
  EXPECT_NE(unused_by("vpc-1 10.0.0.1 10.0.0.2").find("line 3: it has no record of AWS VPC"),
            std::string::npos);
}

TEST(cloudwatch, a_record_that_a_log_of_zeek_quotes_is_not_read) {
  for (const std::string& text :
       {concat({"#fields\tts\tuser_agent\n1\t", vpc_request, "\textra\n"}),
        concat({R"({"ts":1,"id.orig_h":"::1","user_agent":")", vpc_request, "\"}\n"})})
    EXPECT_TRUE(read_table(text).flows.empty()) << text;
}

TEST(flow_columns, the_days_of_a_spreadsheet_are_rejected_and_the_first_day_of_1970_is_not) {
  const auto read = [](std::string_view first, std::string_view second) {
    return read_table(concat(
        {"StartTime,Proto,SrcAddr,DstAddr\n", first, ",udp,::1,::2\n", second, ",udp,::1,::3\n"}));
  };
  EXPECT_EQ(read("46027.333333", "46028.5").flows.size(), 2U);
  EXPECT_EQ(read("5.5", "46028.5").flows.size(), 2U);
  const table_content days = read("46027.3333333333", "46027.334375");
  EXPECT_TRUE(days.flows.empty());
  EXPECT_NE(days.unused.find("line 2: StartTime is '46027.3333333333'"), std::string::npos);
}

std::int64_t utc_second_of(std::string_view written, const std::string& zone) {
  return read_table(concat({"ts,pr,sa,da\n", written, ",UDP,::1,::2\n"}), zone).flows.at(0).start /
         1s;
}

TEST(time_zone, only_a_date_without_a_zone_is_moved) {
  EXPECT_EQ(utc_second_of("2023-11-14 17:13:20", "America/New_York"), 1'700'000'000);
  for (const char* written : {"1700000000", "2023-11-14T22:13:20Z", "2023-11-14T23:13:20+01:00"})
    EXPECT_EQ(utc_second_of(written, "America/New_York"), 1'700'000'000) << written;
}

TEST(time_zone, the_clock_changes_to_the_second_also_after_the_listed_years) {
  for (const auto& [zone, local, utc] : std::vector<std::array<std::string, 3>>{
           {"Europe/Berlin", "2026-03-29 01:59:59", "2026-03-29 00:59:59"},
           {"Europe/Berlin", "2026-03-29 03:00:00", "2026-03-29 01:00:00"},
           {"Europe/Berlin", "2026-10-25 02:59:59", "2026-10-25 00:59:59"},
           {"Europe/Berlin", "2026-10-25 03:00:00", "2026-10-25 02:00:00"},
           {"Europe/Berlin", "2050-10-30 02:59:59", "2050-10-30 00:59:59"},
           {"Europe/Berlin", "2050-10-30 03:00:00", "2050-10-30 02:00:00"},
           {"America/New_York", "2050-03-13 01:59:59", "2050-03-13 06:59:59"},
           {"America/New_York", "2050-03-13 03:00:00", "2050-03-13 07:00:00"},
           {"Australia/Lord_Howe", "2050-01-01 11:00:00", "2050-01-01 00:00:00"},
           {"Australia/Lord_Howe", "2050-07-01 10:30:00", "2050-07-01 00:00:00"},
           {"Asia/Kolkata", "2026-01-01 05:30:00", "2026-01-01 00:00:00"}})
    EXPECT_EQ(utc_second_of(local, zone), utc_second_of(utc, "UTC")) << zone << ' ' << local;
}

TEST(time_zone, an_unknown_name_and_a_path_are_rejected) {
  for (const char* name : {"", "Mars/Olympus", "Europe", "localtime", "Etc/../UTC", "+02:00"})
    EXPECT_EQ(time_zone::load(name).error().code, errc::bad_config) << name;
}

}  // namespace
}  // namespace troupe::detection
