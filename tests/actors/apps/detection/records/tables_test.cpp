#include <gtest/gtest.h>
#include <troupe/support/text.hpp>

#include "actors/apps/detection/records/record_file.hpp"
#include "tests/support/contains.hpp"

namespace troupe::detection {
namespace {

using namespace std::chrono_literals;

struct table_content {
  std::vector<flow_record> flows;
  std::string unused;
  std::string notes;
};

table_content read_table(std::string_view text, const std::string& zone = "UTC",
                         tables::notation_options notation = {}) {
  table_content out;
  record_order order([&](flow_record&& flow) { out.flows.push_back(std::move(flow)); });
  const result<time_zone> loaded = time_zone::load(zone);
  record_file file(order, *loaded, notation);
  file.expect(as_bytes(text));
  for (std::size_t offset = 0; offset < text.size(); ++offset)
    file.feed(as_bytes(text.substr(offset, 1)));
  out.unused = join(file.finish(), "; ", [](const unused_input& each) { return each.reason; });
  out.notes = join(file.notes(), "; ");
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

TEST(flow_columns, the_days_of_a_spreadsheet_are_dates_and_the_first_day_of_1970_is_not) {
  const auto read = [](std::string_view first, std::string_view second) {
    return read_table(concat(
        {"StartTime,Proto,SrcAddr,DstAddr\n", first, ",udp,::1,::2\n", second, ",udp,::1,::3\n"}));
  };
  EXPECT_EQ(read("46027.333333", "46028.5").flows.at(1).start, 46'028'500ms);
  EXPECT_EQ(read("5.5", "46028.5").flows.at(1).start, 46'028'500ms);
  const table_content days = read("46027.3333333333", "46027.334375");
  EXPECT_EQ(days.flows.at(0).start, 1'767'600'000s);
  EXPECT_EQ(days.flows.at(1).start, 1'767'600'090s);
  EXPECT_PRED2(contains, days.notes, "--time-unit s");
}

constexpr traffic_time noon_of_march_5 = 1'709'640'000s;

/// Has a row for each of these cells of the start, the duration and the bytes.
std::string saved_table(std::initializer_list<std::string_view> rows, std::string_view end = "\n") {
  std::string text = concat({"ts;td;ibyt;pr;sa;da;sp", end});
  int port = 2000;
  for (const std::string_view row : rows)
    text += concat({row, ";UDP;::1;::2;", std::to_string(++port), end});
  return text;
}

TEST(a_saved_table, may_have_any_line_ends_and_keeps_the_numbers_of_its_lines) {
  for (const char* end : {"\n", "\r\n", "\r"}) {
    const table_content content = read_table(saved_table({"5;1;60", "x;1;60", "7;1;60"}, end));
    EXPECT_EQ(content.flows.size(), 2U);
    EXPECT_PRED2(contains, content.unused, "line 3: ts is 'x'");
  }
}

TEST(a_saved_table, gives_the_same_flow_in_each_notation) {
  for (const char* row : {"2024-03-05 12:00:00;2.5;1400", "05.03.2024 12:00:00;2,5;1.400",
                          "5 Mar 2024 12:00:00 PM;2.5;1,400", "1709640000,0;2,50;1 400",
                          "45356,5;2,5;1400,0", "1,709,640,000;2.5;1.4E+03"}) {
    const table_content content = read_table(saved_table({row}));
    ASSERT_EQ(content.flows.size(), 1U) << row << content.unused;
    const flow_record& flow = content.flows[0];
    EXPECT_EQ(std::tuple(flow.start, flow.end - flow.start, flow.sent.bytes),
              std::tuple(noon_of_march_5, traffic_time(2500ms), 1400.0F))
        << row;
  }
  EXPECT_PRED2(contains, read_table(saved_table({"5;1;60,5"})).unused, "a whole number");
}

TEST(a_saved_table, has_a_note_on_its_dates_unless_a_later_row_or_the_option_decides) {
  const std::string open = saved_table({"3/5/2024 12:00:00;1;60"});
  EXPECT_PRED2(contains, read_table(open).notes, "--date-order mdy fits too");
  for (const table_content& content :
       {read_table(open, "UTC", {.order = tables::date_order::month_first}),
        read_table(saved_table({"3/5/2024 12:00:00;1;60", "3/13/2024 12:00:00;1;60"}))}) {
    EXPECT_EQ(content.flows.at(0).start, noon_of_march_5);
    EXPECT_EQ(content.notes, "");
  }
}

TEST(a_saved_table, has_a_note_on_a_comma_that_may_stand_between_thousands) {
  const std::string text = saved_table({"5;1,651;60"});
  EXPECT_PRED2(contains, read_table(text).notes, "--decimal-mark");
  EXPECT_EQ(read_table(text).flows.at(0).end, 6651ms);
  EXPECT_EQ(read_table(text, "UTC", {.mark = tables::decimal_mark::point}).flows.at(0).end, 1656s);
  EXPECT_EQ(read_table(saved_table({"5;1.651;60", "6;0,5;60"})).flows.at(0).end, 1656s);
}

TEST(a_saved_table, has_one_decimal_mark_for_its_fractions_and_counts) {
  const table_content guessed = read_table(saved_table({"5;1.651;1.400"}));
  EXPECT_EQ(std::tuple(guessed.flows.at(0).end, guessed.flows.at(0).sent.bytes),
            std::tuple(traffic_time(1656s), 1400.0F));
  EXPECT_PRED2(contains, guessed.notes, "comma was assumed");
  EXPECT_EQ(read_table(saved_table({"5;0.5;60.000"})).flows.at(0).sent.bytes, 60);
  const table_content counts = read_table(saved_table({"5;1;2.000"}));
  EXPECT_EQ(counts.flows.at(0).sent.bytes, 2000);
  EXPECT_PRED2(contains, counts.notes, "--decimal-mark point");
}

TEST(a_saved_table, has_a_note_on_cells_that_disagree_on_the_decimal_mark) {
  const table_content content = read_table(saved_table({"5;2.5;60", "6;2,5;60", "7;1.651;1.400"}));
  EXPECT_PRED2(contains, content.notes, R"("2.5" and "2,5" disagree)");
  EXPECT_PRED2(contains, content.unused, "ibyt is '1.400'");
}

TEST(a_saved_table, has_no_flow_for_a_duration_whose_decimals_were_grouped_as_thousands) {
  const table_content argus = read_table(
      "StartTime;Dur;Proto;SrcAddr;DstAddr\n2011/08/10 09:46:53;4.364.000;udp;::1;::2\n");
  EXPECT_TRUE(argus.flows.empty());
  EXPECT_PRED2(contains, argus.unused, "turns 4.364000 into 4.364.000");
  const table_content nfdump = read_table(saved_table({"5;1.234.567;60", "6;4.364;60"}));
  ASSERT_EQ(nfdump.flows.size(), 1U);
  EXPECT_EQ(nfdump.flows[0].end, 10'364ms);
}

TEST(a_saved_table, has_the_month_first_with_am_and_pm_unless_a_row_shows_otherwise) {
  const table_content guessed = read_table(saved_table({"3/5/2024 12:00:00 PM;1;60"}));
  EXPECT_EQ(guessed.flows.at(0).start, noon_of_march_5);
  EXPECT_PRED2(contains, guessed.notes, "--date-order mdy was assumed");
  const table_content shown =
      read_table(saved_table({"5/3/2024 12:00:00 PM;1;60", "13/3/2024 1:00:00 AM;1;60"}));
  EXPECT_EQ(shown.flows.at(0).start, noon_of_march_5);
}

TEST(flow_lines, the_unit_of_the_options_holds_for_tables_and_logs) {
  using enum tables::time_unit;
  for (const auto& [unit, cell, start] :
       {std::tuple<tables::time_unit, const char*, traffic_time>(milliseconds, "45500", 45'500ms),
        {microseconds, "1709640000000000", noon_of_march_5},
        {nanoseconds, "1709640000000000000", noon_of_march_5},
        {seconds, "45356.5", 45'356'500ms},
        {minutes, "28494000", noon_of_march_5},
        {days, "45356.5", noon_of_march_5}}) {
    for (const std::string& text :
         {saved_table({concat({cell, ";1;60"})}),
          concat({"#fields\tts\tid.orig_h\tid.resp_h\tproto\tconn_state\n", cell,
                  "\t::1\t::2\ttcp\tS0\n"})})
      EXPECT_EQ(read_table(text, "UTC", {.unit = unit}).flows.at(0).start, start) << text;
  }
}

TEST(a_saved_table, has_a_note_on_times_that_have_lost_their_seconds) {
  for (const char* row : {"05.03.2024 12:00;1;60", "1,70964E+09;1;60"})
    EXPECT_PRED2(contains, read_table(saved_table({row})).notes, "has lost its seconds");
}

TEST(lines_without_a_sample, take_a_date_with_two_readings_only_near_the_one_before) {
  flow_lines lines;
  traffic_time start{0};
  const auto read = [&](std::string_view date) {
    return lines.read(concat({date, ",UDP,::1,::2"}),
                      [&](sensed_flow&& sensed) { start = sensed.flow.start; });
  };
  ASSERT_TRUE(lines.read("ts,pr,sa,da", {}));
  EXPECT_PRED2(contains, read("3/5/2024 12:00:00").error().text, "--date-order");
  ASSERT_TRUE(read("3/3/2024 23:00:00"));
  ASSERT_TRUE(read("3/5/2024 12:00:00"));
  EXPECT_EQ(start, noon_of_march_5);
  EXPECT_FALSE(read("3/9/2024 12:00:00"));
}

TEST(a_log_of_zeek, may_have_decimal_commas_quotes_and_filled_rows) {
  const table_content content = read_table(
      "#fields\tts\tid.orig_h\tid.resp_h\tproto\tconn_state\tduration\r"
      "1709640000,25\t::1\t::2\ttcp\tS0\t\"2,709\"\t\r");
  EXPECT_EQ(content.flows.at(0).end, noon_of_march_5 + 2959ms);
  EXPECT_EQ(content.notes, "");
}

TEST(a_log_of_zeek, may_be_saved_with_semicolons_or_commas) {
  for (const std::string_view text :
       {"#separator "
        "\\x09;;;;;;\n#unset_field;?;;;;;\n#fields;ts;id.orig_h;id.resp_h;proto;conn_state;"
        "duration\n"
        "1709640000,25;::1;::2;tcp;S0;?;\n;;;;;;\n",
        "#fields,ts,id.orig_h,id.resp_h,proto,conn_state,service\n1709640000.25,::1,::2,tcp,S0,"
        "\"krb,smb\",\n",
        "\"#fields\";\"ts\";\"id.orig_h\";\"id.resp_h\";\"proto\";\"conn_state\"\n1709640000,25;\":"
        ":1\";\"::2\";\"tcp\";\"S0\"\n",
        "#fields\tts\tid.orig_h\tid.resp_h\tproto\tconn_state\n1709640000,25;::1;::2;tcp;S0\n",
        "ts;id.orig_h;id.resp_h;proto;conn_state\n1709640000,25;::1;::2;tcp;S0\n"}) {
    EXPECT_EQ(record_file::sniff(as_bytes(text)), "Zeek log") << text;
    const table_content content = read_table(text);
    EXPECT_EQ(content.unused, "") << text;
    EXPECT_EQ(content.flows.at(0).start, noon_of_march_5 + 250ms);
  }
}

TEST(flow_lines, a_row_that_begins_with_the_error_of_a_spreadsheet_is_no_comment) {
  for (const std::string& text :
       {saved_table({"#VALUE!;1;60"}),
        std::string(
            "#fields\tts\tid.orig_h\tid.resp_h\tproto\tconn_state\n#VALUE!\t::1\t::2\ttcp\tS0\n")})
    EXPECT_PRED2(contains, read_table(text).unused, "line 2: ts is '#VALUE!'");
}

TEST(a_log_of_zeek, keeps_the_quotes_of_its_texts) {
  for (const char* row : {"1.500000\tA::B\t::1\t\"a\" or \"b\"\n",
                          "1.5\tA::B\t::1\t\"\"\"a\"\" or \"\"b\"\"\"\t\n"}) {
    const table_content content = read_table(concat({"#fields\tts\tnote\tsrc\tmsg\n", row}));
    EXPECT_EQ(content.flows.at(0).alert->text, R"("a" or "b")") << row;
  }
}

TEST(a_log_of_zeek, has_a_note_only_on_the_columns_that_are_not_its_own) {
  const std::string_view json =
      R"({"ts":1,"id.orig_h":"::1","id.resp_h":"::2","proto":"tcp","conn_state":"S0",)";
  for (const std::string& text :
       {std::string("#fields\tts\tid.orig_h\tid.resp_h\tproto\tconn_state\tlocal_resp\tsite\n"
                    "1\t::1\t::2\ttcp\tS0\tT\tnorth\n2\t::1\t::3\ttcp\tS0\tF\tsouth\n"),
        concat({json, R"("local_resp":true,"site":"north"})", "\n", json,
                R"("local_resp":false,"site":"south"})"})}) {
    const std::string notes = read_table(text).notes;
    EXPECT_PRED2(contains, notes, "site");
    EXPECT_FALSE(contains(notes, "local_resp")) << notes;
  }
}

TEST(a_table_of_flows, may_have_whole_numbers_with_a_point_and_actions_in_any_case) {
  const flow_record flow =
      read_table("start,protocol,srcaddr,dstaddr,dstport,action\n5.0,6.0,::1,::2,443.0,Reject\n")
          .flows.at(0);
  EXPECT_EQ(std::tuple(flow.key.transport, flow.key.target_port, flow.is_denied),
            std::tuple(ip_tcp, 443, true));
}

TEST(a_table_of_flows, says_nothing_about_their_protocol) {
  EXPECT_FALSE(read_table(saved_table({"5;1;60"})).flows.at(0).is_inspected);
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
