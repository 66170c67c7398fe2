// What the authors of lists mean by their columns, flags, exceptions and versions.

#include <gtest/gtest.h>
#include <zlib.h>
#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/apps/detection/outside/indicator_engine.hpp"
#include "actors/apps/detection/outside/list_file.hpp"

namespace troupe::detection {
namespace {

result<list_ptr> read_list(const std::string& text, const column_choice& choice = {}) {
  return read_indicators(ingest::open_memory(as_bytes(text)), "list", choice);
}

/// A session with an address and its port (443 by default), a request for a URL, or a question for a name.
flow_record flow_to(const std::string& target, std::int64_t second) {
  const result<indicator> parsed = indicator::parse(target);
  flow_record flow{.key = {address::parse("10.0.0.1").value(), address::parse("10.0.0.2").value(),
                           40'000, 443, ip_tcp},
                   .start = std::chrono::seconds(second)};
  flow.sent = flow.received = {.packets = 8, .payload_bytes = 1000};
  if (!parsed->path.empty()) {
    flow.url = target;
  } else if (!parsed->name.empty()) {
    flow.dns = dns_question{target, 1};
  } else {
    flow.key.target = parsed->first;
    if (parsed->port != 0) flow.key.target_port = parsed->port;
  }
  return flow;
}

/// The targets that match, or the error of a list.
std::string matching(const std::vector<std::string>& texts, std::vector<std::string> targets,
                     const column_choice& choice = {}, std::int64_t second = 0) {
  indicator_lists lists;
  for (const std::string& text : texts) {
    const result<list_ptr> list = read_list(text, choice);
    if (!list) return list.error().text;
    lists.push_back(*list);
  }
  std::erase_if(targets, [&](const std::string& target) {
    return evaluate_indicators(lists, {{flow_to(target, second)}}).suspicions.empty();
  });
  return join(targets, " ");
}

/// Which of a few usual targets match.
std::string usual_matches(const std::string& text, const column_choice& choice = {}) {
  return matching({text}, {"bad.test", "good.test", "192.0.2.1", "192.0.2.9"}, choice);
}

std::string notes_of(const std::string& text, const column_choice& choice = {}) {
  const result<list_ptr> list = read_list(text, choice);
  return list ? concat({(*list)->columns(), "\n", join((*list)->warnings(), "\n")})
              : list.error().text;
}

std::string stix_object(const std::string& pattern, const std::string& members = "") {
  return concat({"{", members, R"("type": "indicator", "pattern": ")", pattern, "\"}\n"});
}

TEST(a_table, gives_the_columns_that_its_headings_name_as_threats) {
  for (const char* text : {"Malicious Domain;C2 IP address;Date\nbad.test;192.0.2.1;2026-01-02",
                           "victim_domain,callbackDomain,ip\ngood.test,bad.test,192.0.2.1",
                           "Brand site,Observed host (defanged)\ngood.test,bad[.]test|192.0.2.1",
                           "type,value\ndomain|ip,bad.test|192.0.2.1",
                           "type,value,note\nmutex,x,C2 server\ndomain,bad.test,\nip,192.0.2.1,",
                           "0123456789abcdef0123456789abcdef,C2 server\nbad.test,x\n192.0.2.1,y"})
    EXPECT_EQ(usual_matches(text), "bad.test 192.0.2.1") << text;
  EXPECT_EQ(usual_matches("# Blocked domains, version 3\nbad.test # old, new\n"), "bad.test");
}

TEST(a_table, joins_an_address_of_either_family_with_its_port) {
  EXPECT_EQ(matching({"type,value\nip-dst|port,2001:db8::1|443\nip-dst|port,192.0.2.1|80"},
                     {"2001:db8::1", "[2001:db8::1]:80", "2001:db8::1:443", "192.0.2.1:80"}),
            "2001:db8::1 192.0.2.1:80");
}

TEST(a_table, tells_links_to_reports_from_the_urls_of_threats) {
  const std::vector<std::string> targets{"192.0.2.1", "http://a.test/1"};
  EXPECT_EQ(matching({"ip,url\n192.0.2.1,http://a.test/1\n192.0.2.2,http://a.test/2"}, targets),
            "192.0.2.1");
  for (const char* text :
       {"ip,url\n192.0.2.1,http://a.test/1\n192.0.2.2,http://b.test/2",
        "url,ip\nhttp://a.test/1,192.0.2.1", "domain,url\na.test,http://a.test/1",
        "ip,payload url\n192.0.2.1,http://a.test/1"})
    EXPECT_EQ(matching({text}, targets), "http://a.test/1") << text;
}

TEST(a_network, may_be_written_in_two_cells) {
  const std::vector<std::string> edges{"192.0.2.7", "192.0.2.8", "192.0.2.9", "192.0.2.15",
                                       "192.0.2.16"};
  for (const char* text :
       {"network,prefix\n192.0.2.8,29", "ip;cidr\n192.0.2.8;/29",
        "address,netmask\n192.0.2.8,255.255.255.248", "ip,mask\n192.0.2.8,2.9E+01\n192.0.2.16,n/a",
        "prefix,name\n192.0.2.8/29,x", "192.0.2.8,192.0.2.15", "192.0.2.8 255.255.255.248"})
    EXPECT_EQ(matching({text}, edges), "192.0.2.8 192.0.2.9 192.0.2.15") << text;
  EXPECT_EQ(matching({"192.0.2.8,192.0.2.16"}, edges), "192.0.2.8 192.0.2.16");
  EXPECT_NE(notes_of("192.0.2.8,192.0.2.16").find("not read as a range"), std::string::npos);
  EXPECT_NE(notes_of("network,prefix\n192.0.2.8,33").find("it is no network"), std::string::npos);
}

TEST(a_table, says_which_columns_it_used_and_warns_of_left_indicators) {
  EXPECT_EQ(notes_of("ip,port,seen,reference\n192.0.2.1,443,today,https://good.test/a"),
            "columns used: \"ip\", \"port\"; left: \"seen\", \"reference\"\n");
  EXPECT_EQ(
      notes_of("ip,relay\n192.0.2.1,192.0.2.9"),
      concat({"columns used: \"ip\"; left: \"relay\"\nlist: addresses, domains or URLs in the "
              "column \"relay\" are not used; ",
              list_columns::advice}));
  EXPECT_NE(notes_of("good.test,x,bad.test\na.test,y,b.test").find("\"bad.test\" is not; choose"),
            std::string::npos);
}

TEST(chosen_columns, replace_those_of_the_headings) {
  const std::string text = "domain,Zweiter Name,relay\ngood.test,bad.test,192.0.2.1";
  EXPECT_EQ(usual_matches(text, {"zweiter_name"}), "bad.test");
  EXPECT_EQ(usual_matches(text, {"2", "relay"}), "bad.test 192.0.2.1");
  EXPECT_EQ(usual_matches("a;b\ngood.test;bad.test", {"b"}), "bad.test");
  EXPECT_EQ(usual_matches("good.test bad.test", {"2"}), "bad.test");
  EXPECT_EQ(usual_matches(R"({"ip": "192.0.2.9", "x": "bad.test"})", {"x"}), "bad.test");
  EXPECT_EQ(usual_matches("x,to_ids\nbad.test,1\ngood.test,0", {"x"}), "bad.test");
  for (const char* name : {"4", "0", "host"})
    EXPECT_NE(usual_matches(text, {name}).find(", but \"domain\", \"Zweiter Name\", \"relay\""),
              std::string::npos);
}

TEST(chosen_columns, belong_to_all_lists_or_to_the_named_one) {
  const std::vector<std::string> paths{"feeds/a.csv", "day=1/b.csv"};
  EXPECT_EQ(*choices_for(paths, {"ip", "a.csv=x=y", "day=1/b.csv=2"}),
            (std::vector<column_choice>{{"ip", "x=y"}, {"ip", "2"}}));
  EXPECT_FALSE(choices_for(paths, {"c.csv=ip"}));
  EXPECT_FALSE(choices_for({}, {"ip"}));
}

TEST(misp, gives_only_attributes_that_are_for_detection) {
  const std::string bad = R"({"type": "domain|ip", "to_ids": true, "value": "bad.test|192.0.2.1"})";
  const std::string good = R"({"type": "domain", "to_ids": true, "value": "good.test"})";
  for (const std::string& text : std::initializer_list<std::string>{
           "type,value,to_ids\ndomain|ip,bad.test|192.0.2.1,1\ndomain,good.test,FALSE\n"
           "ip-dst,192.0.2.9,0.0\nmutex,good.test,1",
           concat({R"({"response": [{"Event": {"Object": [{"Attribute": [)", bad,
                   R"(]}], "ShadowAttribute": [)", good,
                   R"(], "Tag": [{"value": "good.test"}]}}]})"}),
           concat(
               {R"({"response": {"Attribute": [)", bad,
                R"(, {"type": "domain", "to_ids": "0", "value": "good.test"},)",
                R"({"type": "ip-dst", "to_ids": 1, "value": "192.0.2.9", "deleted": true}]}})"})})
    EXPECT_EQ(usual_matches(text), "bad.test 192.0.2.1") << text;
}

TEST(records_of_json, are_read_like_rows) {
  for (
      const char* text :
      {"{\"cidr\": \"192.0.2.0/29\"}\n{\"host\": \"bad[.]test\"}\n{\"type\": \"metadata\"}",
       R"([{"sources": [{"domain": "good.test"}], "ip": "192.0.2.1", "domains": ["x.test", "bad.test"]}])",
       R"({"url": "good.test", "data": [{"ioc": "bad.test"}, {"ioc": "192.0.2.1", "ports": [1, 443]}]})",
       "// saved today\n\n[\"bad.test\", \"192.0.2.1\"]"})
    EXPECT_EQ(usual_matches(text), "bad.test 192.0.2.1") << text;
  for (const char* text :
       {R"({"message": "Not Found", "documentation_url": "https://good.test/"})",
        R"({"error": "too many requests", "ip": "192.0.2.1"})", "{\"ip\": \"192.0.2.1\"}\n{\"ip",
        R"({"type": "ipv4-addr", "id": "ipv4-addr--1", "value": "192.0.2.1"})"})
    EXPECT_FALSE(read_list(text)) << text;
}

TEST(records_of_json, may_bring_a_new_member_behind_the_first_100) {
  std::string text;
  for (int record = 0; record < 100; ++record) text += R"({"domain": "bad.test"})";
  EXPECT_EQ(usual_matches(text + R"({"cidr": "192.0.2.0/29"})"), "bad.test 192.0.2.1");
}

TEST(an_exception, overrides_the_entries_of_all_lists) {
  const std::string feed = "192.0.2.0/24\nbad.test\ngood.test\n";
  for (const char* allowed :
       {"#fields\tindicator\tmeta.whitelist\n192.0.2.8/29\tT\ngood.test\tT\n",
        "good.test CNAME rpz-passthru.\n29.8.2.0.192.rpz-ip CNAME rpz-passthru.",
        R"({"type": "hostname", "version": 1, "list": ["good.test", "192.0.2.9"]})"})
    EXPECT_EQ(matching({feed, allowed}, {"bad.test", "a.good.test", "192.0.2.7", "192.0.2.9"}),
              "bad.test 192.0.2.7")
        << allowed;
}

TEST(an_exception, covers_the_names_that_its_format_says) {
  const std::vector<std::string> names{"a.test", "b.a.test", "c.b.a.test", "http://b.a.test/x"};
  const std::string feed = "a.test\nhttp://b.a.test/x";
  EXPECT_EQ(matching({feed, "@@||b.a.test^"}, names), "a.test http://b.a.test/x");
  EXPECT_EQ(matching({feed, "domain,allowlist\nb.a.test,yes"}, names),
            "a.test c.b.a.test http://b.a.test/x");
  EXPECT_EQ(matching({"*.a.test CNAME rpz-passthru.\nc.b.a.test CNAME .\na.test CNAME ."}, names),
            "a.test c.b.a.test");
  EXPECT_EQ(matching({"a.test CNAME rpz-passthru.\n*.a.test CNAME ."}, {"a.test", "b.a.test"}),
            "b.a.test");
  EXPECT_EQ(matching({feed, "url,whitelist\nb.a.test/x,1\nb.a.test,1"}, {"http://b.a.test/x"}), "");
}

TEST(a_removal_of_zeek, takes_back_the_earlier_rows_of_its_source) {
  EXPECT_EQ(usual_matches("#fields\tindicator\tmeta.source\tmeta.remove\n"
                          "good.test\ta\tF\nbad.test\ta\tF\nbad.test\tb\tF\n192.0.2.1\ta\tT\n"
                          "good.test\ta\tT\nbad.test\ta\tT\n192.0.2.1\ta\t-\n"),
            "bad.test 192.0.2.1");
}

TEST(a_policy_zone, gives_its_triggers_without_the_name_of_the_zone) {
  const std::string zone =
      "$TTL 2h\n$ORIGIN rpz.test.\n@ IN SOA good.test. root.good.test. (\n  1 ; serial\n"
      "  2h 1h 3w 2h )\n  NS good.test.\nbad.test 60 IN CNAME .\nb.test.rpz.test. A 192.0.2.9\n"
      "32.1.2.0.192.rpz-ip CNAME rpz-drop.\n48.zz.1.db8.2001.rpz-ip CNAME .\n"
      "good.test.rpz-nsdname CNAME .\n$ORIGIN example.rpz.test.\nc CNAME *.\n";
  EXPECT_EQ(matching({zone}, {"bad.test", "good.test", "b.test", "c.example", "192.0.2.1",
                              "192.0.2.9", "2001:db8:1::5", "2001:db8:2::"}),
            "bad.test b.test c.example 192.0.2.1 2001:db8:1::5");
  EXPECT_EQ(notes_of(zone),
            "\nlist: line 11: \"good.test.rpz-nsdname CNAME .\" is left out: it is a policy for "
            "clients or name servers");
}

TEST(stix, keeps_the_latest_version_of_an_id_unless_one_is_revoked_in_any_order) {
  std::vector<std::string> objects{
      stix_object("[ipv4-addr:value = '192.0.2.9']",
                  R"("id": "a", "modified": "2020-01-01T00:00:00Z", )"),
      stix_object("[ipv4-addr:value = '192.0.2.1']",
                  R"("id": "a", "modified": "2020-01-01T00:00:00.001Z", )"),
      stix_object("[domain-name:value = 'good.test']", R"("id": "b", )"),
      stix_object("[domain-name:value = 'good.test']", R"("id": "b", "revoked": true, )"),
      stix_object("[domain-name:value = 'bad.test']", R"("id": "c", "revoked": false, )")};
  std::ranges::sort(objects);
  do {
    EXPECT_EQ(usual_matches(join(objects, "")), "bad.test 192.0.2.1");
  } while (std::ranges::next_permutation(objects).found);
  for (const char* members :
       {R"("indicator_types": ["benign"], )", R"("labels": ["x", "benign"], )"})
    EXPECT_EQ(usual_matches(stix_object("[domain-name:value = 'good.test']", members)), "");
}

TEST(stix, matches_traffic_before_valid_until) {
  const std::string until = R"("valid_until": "1970-01-01T00:01:40Z", )";
  const std::string text =
      stix_object("[ipv4-addr:value = '192.0.2.0/24' OR domain-name:value IN ('a.test', 'b.test')]",
                  until) +
      stix_object("[ipv4-addr:value = '192.0.2.8/29' OR domain-name:value = 'b.test']");
  const std::vector<std::string> targets{"a.test", "b.test", "192.0.2.255", "192.0.3.0",
                                         "192.0.2.9"};
  EXPECT_EQ(matching({text}, targets, {}, 99), "a.test b.test 192.0.2.255 192.0.2.9");
  EXPECT_EQ(matching({text}, targets, {}, 100), "b.test 192.0.2.9");
}

TEST(a_pattern_of_stix, ties_each_port_to_its_end) {
  const std::vector<std::string> targets{"192.0.2.1", "192.0.2.1:22", "192.0.2.9:22",
                                         "192.0.2.9:23"};
  const auto matches = [&](const std::string& pattern) {
    return matching({stix_object(pattern)}, targets);
  };
  EXPECT_EQ(
      matches(
          "[(network-traffic:dst_ref.value='192.0.2.1' OR network-traffic:dst_ref.value="
          "'192.0.2.9') AND network-traffic:protocols[*]='tcp' AND (network-traffic:dst_port=22)]"),
      "192.0.2.1:22 192.0.2.9:22");
  EXPECT_EQ(
      matches(
          "[network-traffic:src_ref.value = '10.0.0.1' AND network-traffic:dst_port IN (23, 443)]"),
      "192.0.2.1 192.0.2.9:23");
  EXPECT_EQ(
      matches("[network-traffic:src_ref.value = '192.0.2.1' AND network-traffic:dst_port = 22]"),
      "");
  EXPECT_EQ(matches("[file:hashes.'SHA-256' = 'a]'] OR [ipv4-addr:value = '192.0.2.9']"),
            "192.0.2.9:22 192.0.2.9:23");
}

TEST(a_pattern_of_stix, is_left_out_beyond_32_brackets_or_256_combinations) {
  const std::string value = "domain-name:value = 'bad.test'";
  for (const std::size_t depth : {31U, 32U})
    EXPECT_EQ(read_list(stix_object(concat(
                            {"[", std::string(depth, '('), value, std::string(depth, ')'), "]"})))
                  .has_value(),
              depth == 31);
  std::string pattern = value;
  for (int factors = 1; factors <= 9; ++factors) {
    pattern +=
        " AND (network-traffic:protocols[*] = 'tcp' OR network-traffic:protocols[*] = 'udp')";
    EXPECT_EQ(read_list(stix_object(concat({"[", pattern, "]"}))).has_value(), factors <= 8);
  }
}

std::string gzipped(std::string text) {
  z_stream stream{};
  deflateInit2(&stream, Z_BEST_COMPRESSION, Z_DEFLATED, 16 + MAX_WBITS, 8, Z_DEFAULT_STRATEGY);
  std::string packed(deflateBound(&stream, text.size()), '\0');
  stream.next_in = reinterpret_cast<Bytef*>(text.data());
  stream.avail_in = static_cast<uInt>(text.size());
  stream.next_out = reinterpret_cast<Bytef*>(packed.data());
  stream.avail_out = static_cast<uInt>(packed.size());
  deflate(&stream, Z_FINISH);
  packed.resize(stream.total_out);
  deflateEnd(&stream);
  return packed;
}

TEST(a_mark_of_a_row, may_be_a_cross_or_the_date_of_a_withdrawal) {
  EXPECT_EQ(usual_matches("indicator,allowlist,revoked\nbad.test,,n/a\ngood.test,X,\n"
                          "192.0.2.1,,2026-01-02\n192.0.2.9,no,1970-01-01\n"),
            "bad.test 192.0.2.9");
}

TEST(a_mark_of_a_row, is_named_if_it_is_neither_yes_nor_no) {
  const std::string text = "indicator,allowlist,deleted\nbad.test,,soon\ngood.test,maybe,\n";
  EXPECT_EQ(usual_matches(text), "bad.test good.test");
  EXPECT_TRUE(notes_of(text).ends_with(
      R"(ignored: "allowlist=maybe" (line 3, 1 x), "deleted=soon" (line 2, 1 x); write true or false)"))
      << notes_of(text);
}

TEST(a_string_of_json, is_left_out_if_it_is_too_long_for_an_indicator) {
  std::string value = "good.test/";
  while (value.size() <= std::size_t{4} << 20U) value += R"(\"\u00e4\\)";
  const std::string text = concat({R"([{"url": ")", value, R"("}, {"url": "bad.test"}])"});
  const result<list_ptr> list = read_list(text);
  ASSERT_TRUE(list) << list.error().text;
  EXPECT_EQ((*list)->size(), 1U);
  EXPECT_NE((*list)->warnings().at(0).find("more than 4 MiB"), std::string::npos);
}

TEST(a_packed_list, is_read_whole_or_not_at_all) {
  std::string text = "ip,note\n";
  for (int row = 0; row < 30'000; ++row) text += "192.0.2.1,x\n";
  const std::string packed = gzipped(text + "bad.test,x");
  EXPECT_EQ((*read_list(packed))->size(), 30'001U);
  EXPECT_EQ(usual_matches(packed), "bad.test 192.0.2.1");
  EXPECT_EQ(usual_matches(packed.substr(0, packed.size() - 1)),
            "list: the gzip data ends in the middle");
}

}  // namespace
}  // namespace troupe::detection
