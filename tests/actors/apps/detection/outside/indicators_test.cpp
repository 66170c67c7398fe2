#include <gtest/gtest.h>
#include <unistd.h>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <fstream>

#include "actors/apps/detection/outside/indicator_engine.hpp"
#include "actors/apps/detection/outside/list_file.hpp"
#include "actors/apps/detection/packets/payload_facts.hpp"
#include "tests/actors/apps/detection/played_flows.hpp"

namespace troupe::detection {
namespace {

result<list_ptr> list_from(const std::string& text) {
  return read_indicators(ingest::open_memory(as_bytes(text)), "feeds/my list");
}

flow_record contact_with(const char* target, int port = 443) {
  flow_record flow = played::session(1, 2, port);
  flow.key.target = address::parse(target).value_or(address{});
  return flow;
}

flow_record http_request(const char* host, const char* url) {
  flow_record flow = played::session(1, 2, 80);
  flow.http_host = host;
  flow.url = url;
  return flow;
}

evidence listing_of(const std::string& text, const measured_flow& flow) {
  const result<list_ptr> list = list_from(text);
  if (!list) return {.detector = list.error().text};
  const findings found = evaluate_indicators({*list}, {flow});
  return found.suspicions.empty() ? evidence{} : found.suspicions.front();
}

/// The line that matches, "" or the error.
std::string listed_line(const std::string& text, const flow_record& flow) {
  const std::string detector = listing_of(text, {flow}).detector;
  return detector.starts_with("my_list:") ? detector.substr(8) : detector;
}

std::string stix_of(const std::string& pattern, const std::string& more = "") {
  return R"({"type": "bundle", "objects": [{"type": "indicator", "pattern": "[url:value = 'z.test/z']"},)"
         "\n{\"labels\": [\"x\"], \"pattern\": \"" +
         pattern + "\",\n" + more + R"("type": "indicator"}]})";
}

TEST(indicators, match_addresses_networks_ranges_and_ports_to_their_edges) {
  const std::string text =
      "192.0.2.0/25 ; x\n192.0.2.8/30\n198.51.100.5 - 198.51.100.9\n203.0.113.1:8443\n"
      "[2001:db8::1]:443\n2001:db8:1::/48\n203.000.113.010\n";
  for (const auto& [target, line] :
       std::initializer_list<std::pair<const char*, const char*>>{{"192.0.2.127", "1"},
                                                                  {"192.0.2.128", ""},
                                                                  {"198.51.100.4", ""},
                                                                  {"198.51.100.5", "3"},
                                                                  {"198.51.100.9", "3"},
                                                                  {"198.51.100.10", ""},
                                                                  {"203.0.113.1", ""},
                                                                  {"2001:db8::1", "5"},
                                                                  {"2001:db8:1:ffff::", "6"},
                                                                  {"2001:db8:2::", ""},
                                                                  {"203.0.113.10", "7"}})
    EXPECT_EQ(listed_line(text, contact_with(target)), line) << target;
  EXPECT_EQ(listed_line(text, contact_with("203.0.113.1", 8443)), "4");
}

TEST(indicators, match_a_domain_and_the_names_below_it_in_dns_tls_and_http) {
  flow_record tls = played::session(1, 2, 443);
  tls.server_name = "a.b.bad.test";
  for (const flow_record& flow :
       {tls, played::question("BAD.test."), http_request("Bad.Test:8080", "/"),
        http_request("", "http://bad.test/"), http_request("", "bad.test:443")})
    EXPECT_EQ(listed_line("bad.test", flow), "1");
  for (const char* name : {"notbad.test", "bad.test.example", "test"})
    EXPECT_EQ(listed_line("bad.test", played::question(name)), "");
  EXPECT_EQ(listing_of("\nbad.test", {tls}).summary,
            "opens TLS to a.b.bad.test, which is listed in feeds/my list, line 2");
}

TEST(indicators, match_a_url_and_not_the_rest_of_its_host) {
  const std::string text = "hxxp://a[.]test/x%20y,z.exe\nhttps://a.test/kit/\na.test/q?id=1\n";
  for (const auto& [url, line] :
       std::initializer_list<std::pair<const char*, const char*>>{{"/%78%20y,z.exe?t=5", "1"},
                                                                  {"/x%20y", ""},
                                                                  {"/kit/a/b", "2"},
                                                                  {"/kitchen", ""},
                                                                  {"/q?id=1", "3"},
                                                                  {"/q?id=2", ""},
                                                                  {"/", ""}})
    EXPECT_EQ(listed_line(text, http_request("a.test", url)), line) << url;
  EXPECT_EQ(listed_line(text, played::question("a.test")), "");
}

TEST(indicators, take_several_slashes_for_one_in_a_path_but_not_in_a_query) {
  const std::string text = "http://a.test/x.php\nhttp://a.test//kit//\nhttp://a.test/q?to=/b\n";
  EXPECT_EQ(listed_line(text, http_request("a.test", "//x.php?id=1")), "1");
  EXPECT_EQ(listed_line(text, http_request("a.test", "/kit/a")), "2");
  EXPECT_EQ(listed_line(text, http_request("a.test", "///q?to=/b")), "3");
  EXPECT_EQ(listed_line(text, http_request("a.test", "/q?to=//b")), "");
}

TEST(indicators, are_read_from_each_format) {
  for (const std::string& text : std::initializer_list<std::string>{
           "# x\r\nbad[.]test # why\r\n", "\xef\xbb\xbf! x\r||bad.test^\r",
           "Domain\n*.bad(dot)test", "127.0.0.1 localhost\n0.0.0.0\tother.test bad.test\n",
           "# \"seen\",\"ioc_value\",\"link\"\n\"1\", \"bad.test\", \"https://good.test/\"\n",
           "Note;Domain\n\"good.test;\nand more\";bad.test\n", "domain,x.test\ndomain,bad.test\n",
           "#fields\tindicator\tindicator_type\tmeta.source\nbad.test\tIntel::DOMAIN\tgood.test\n",
           stix_of("[domain-name:value='x.test' OR domain-name:value = 'bad.test']"),
           stix_of("[domain-name:value IN ('x.test', 'bad.test')]")}) {
    EXPECT_EQ(listed_line(text, played::question("bad.test")), "2") << text;
    EXPECT_EQ(listed_line(text, played::question("good.test")), "") << text;
  }
  for (const std::string& text : std::initializer_list<std::string>{
           "dst_ip,dst_port\n192.0.2.1,443.0", "ip;port\n192.0.2.1;22, 443",
           "type,value\nip-dst|port,192.0.2.1|443",
           stix_of("[network-traffic:dst_ref.value = '192.0.2.1' AND network-traffic:dst_port = "
                   "443]")}) {
    EXPECT_EQ(listed_line(text, contact_with("192.0.2.1")), "2") << text;
    EXPECT_EQ(listed_line(text, contact_with("192.0.2.1", 80)), "") << text;
  }
}

TEST(indicators, a_byte_that_is_not_utf8_costs_its_row_and_gives_a_warning) {
  for (const char* text : {"ok.test\nx.test # K\xfchl\nbad.test\n",
                           "domain,note\nx.test,\"K\xfchl\ngood.test,\"\nbad.test,\n",
                           "domain,note\nx.test,\"\ngood.test,K\xfchl\"\nbad.test,\n",
                           "$TTL 60\nx.test CNAME . ; K\xfchl\nbad.test CNAME .\n"}) {
    const result<list_ptr> list = list_from(text);
    ASSERT_TRUE(list) << text;
    const std::string warnings = join((*list)->warnings(), "; ");
    EXPECT_TRUE(warnings.contains("line 2") && warnings.contains("iconv -f")) << warnings;
    EXPECT_NE(listed_line(text, played::question("bad.test")), "") << text;
    for (const char* name : {"x.test", "good.test"})
      EXPECT_EQ(listed_line(text, played::question(name)), "") << text;
  }
}

TEST(indicators, utf16_and_json_that_is_not_utf8_are_rejected_with_the_way_to_convert_them) {
  EXPECT_EQ(list_from(std::string("\xff\xfe\n\0b\0a\0d\0.\0t\0e\0s\0t\0", 20)).error().text,
            "feeds/my list: line 1 is not UTF-8; convert the file with `iconv -f UTF-16 -t UTF-8`");
  EXPECT_EQ(
      list_from("[{\"ip\": \"192.0.2.7\",\n\"note\": \"K\xfchl\"}]").error().text,
      "feeds/my list: line 2: it is not UTF-8; convert the file with `iconv -f ENCODING -t UTF-8`");
}

TEST(indicators, leave_out_what_the_list_does_not_mean) {
  for (const std::string& text : std::initializer_list<std::string>{
           "type,value\ndomain,x.test\nfilename,bad.test", "url,host\nhttp://bad.test/x,bad.test",
           stix_of("[domain-name:value = 'bad.test']", "\"revoked\": true,"),
           stix_of("[domain-name:value != 'bad.test']"), stix_of("[file:name = 'bad.test']"),
           stix_of("[domain-name:value = 'bad.test'] AND [file:size = 5]")})
    EXPECT_EQ(listed_line(text, played::question("bad.test")), "") << text;
}

TEST(indicators, that_would_match_ordinary_traffic_are_named_and_left_out) {
  for (const std::string entry :
       {"0.0.0.0/0", "::/0", "8.0.0.0/7", "1.0.0.0-200.0.0.0", "com", ".ru", "*.co.uk",
        "10.0.0.0/8", "127.0.0.1", "192.0.2.1/33", "192.0.2.256"}) {
    const result<list_ptr> list = list_from("8.0.0.0/8\n" + entry);
    ASSERT_TRUE(list);
    EXPECT_EQ((*list)->size(), 1U) << entry;
    EXPECT_TRUE((*list)->warnings().at(0).starts_with("feeds/my list: line 2: ")) << entry;
  }
  for (const std::string& text :
       std::initializer_list<std::string>{"<html>a.test", "404: Not Found", "{}",
                                          stix_of("").substr(0, 99), std::string(70'000, 'a')})
    EXPECT_FALSE(list_from(text)) << text;
}

TEST(indicators, are_weak_for_a_knock_and_for_a_resolver) {
  EXPECT_LT(listing_of("10.0.0.1", {played::attempt(1, 2, 22)}).score, 1);
  EXPECT_TRUE(listing_of("10.0.0.1", {played::session(1, 2, 22)}).is_sure);
  EXPECT_TRUE(listing_of("10.0.0.2", {played::attempt(1, 2, 22)}).is_sure);
  measured_flow forwarded{played::question("bad.test")};
  forwarded.features[feature::source_is_resolver] = 1;
  EXPECT_LT(listing_of("bad.test", forwarded).score, 1);
}

TEST(a_listed_address, needs_a_second_engine_if_the_flow_names_a_site_that_is_not_listed) {
  flow_record hello = played::session(1, 2, 80, "tls");
  flow_record later_part = hello;
  hello.server_name = "shop.test";
  later_part.kind = record_kind::continuation;
  for (const flow_record& flow : {hello, later_part, http_request("shop.test:80", "/")}) {
    const evidence reason = listing_of("10.0.0.2", {flow});
    EXPECT_FALSE(reason.is_sure);
    EXPECT_EQ(reason.score, 1);
    EXPECT_TRUE(reason.summary.ends_with("line 1, but may serve other sites")) << reason.summary;
    EXPECT_TRUE(listing_of("10.0.0.2\n10.0.0.2:80", {flow}).is_sure);
  }
  EXPECT_TRUE(listing_of("10.0.0.2\nshop.test", {hello}).is_sure);
  for (const char* host : {"", "localhost", "10.0.0.2:80", "192.0.2.1", "[::ffff:192.0.2.1]"})
    EXPECT_TRUE(listing_of("10.0.0.2", {http_request(host, "/")}).is_sure) << host;
}

/// A list of so many entries, which begins with these.
std::string filled_list(std::string text, std::ptrdiff_t entries) {
  for (entries -= std::ranges::count(text, '\n'); entries > 0; --entries) text += "192.0.2.1\n";
  return text;
}

TEST(a_url_of_an_address, stands_for_the_address_only_in_a_list_of_fewer_than_10000_entries) {
  const flow_record contact = played::session(1, 2, 80);
  EXPECT_TRUE(listing_of(filled_list("http://10.0.0.2\n", 9'999), {contact}).is_sure);
  EXPECT_FALSE(listing_of("http://10.0.0.2", {http_request("shop.test", "/")}).is_sure);
  for (const char* entry : {"http://10.0.0.2\n", "hxxps://10.0.0[.]2/\n"}) {
    const evidence reason = listing_of(filled_list(entry, 10'000), {contact});
    EXPECT_FALSE(reason.is_sure);
    EXPECT_EQ(reason.score, 1);
    EXPECT_TRUE(reason.summary.ends_with("line 1, but may serve other sites")) << reason.summary;
  }
}

TEST(a_feed, alerts_alone_for_an_address_and_for_a_request_of_its_url) {
  for (const char* entries : {"10.0.0.2\n", "http://10.0.0.2:80\n", "tcp://10.0.0.2\n",
                              "http://10.0.0.2\n10.0.0.2\n", "http://10.0.0.2\n10.0.0.0/24\n"})
    EXPECT_TRUE(
        listing_of(filled_list(entries, 10'000), {played::session(1, 2, 80, "http")}).is_sure)
        << entries;
  for (const char* host : {"10.0.0.2", ""})
    EXPECT_TRUE(
        listing_of(filled_list("http://10.0.0.2\n", 10'000), {http_request(host, "/a")}).is_sure);
}

TEST(a_listed_address, with_a_port_is_found_in_a_request_to_a_proxy) {
  for (const flow_record& flow :
       {http_request("", "192.0.2.1:8443"), http_request("192.0.2.1:8443", "/"),
        http_request("", "http://192.0.2.1:8443/a")}) {
    EXPECT_EQ(listed_line("192.0.2.1:8443", flow), "1");
    EXPECT_EQ(listed_line("192.0.2.1:8444", flow), "");
  }
}

TEST(a_listed_address, is_weak_in_a_later_part_without_data) {
  flow_record part = played::session(1, 2, 4444);
  part.sent.data_packets = part.received.data_packets = 0;
  EXPECT_TRUE(listing_of("10.0.0.2", {part}).is_sure);
  part.kind = record_kind::continuation;
  EXPECT_LT(listing_of("10.0.0.2", {part}).score, 1);
  for (const float packets : {1.0F, missing}) {
    part.received.data_packets = packets;
    EXPECT_TRUE(listing_of("10.0.0.2", {part}).is_sure) << packets;
  }
}

TEST(a_list_file, keeps_its_entries_while_it_is_written_or_broken) {
  const std::string path = testing::TempDir() + "list_" + std::to_string(::getpid());
  std::ofstream(path) << "a.test\n";
  bool is_growing = false;
  list_file file(path, [&](const std::string& name) {
    if (is_growing) std::ofstream(name, std::ios::app) << "c.test\n";
    return ingest::open_file(name, {}, {});
  });
  file.load();
  std::ofstream(path) << "a.test\nb.test\n";
  is_growing = true;
  EXPECT_FALSE(file.refresh());
  EXPECT_TRUE(file.refresh());
  EXPECT_NE(file.problem().text.find("changed while it was read"), std::string::npos);
  EXPECT_EQ(file.list()->size(), 1U);
  is_growing = false;
  EXPECT_TRUE(!file.refresh() && file.refresh() && !file.refresh() && !file.problem());
  std::filesystem::remove(path);
  EXPECT_TRUE(!file.refresh() && file.refresh() && file.problem());
  EXPECT_EQ(file.list()->size(), 4U);
}

TEST(a_list_file, keeps_its_entries_when_it_is_emptied_but_not_when_they_are_withdrawn) {
  const std::string path = testing::TempDir() + "emptied_" + std::to_string(::getpid());
  list_file file(path);
  const auto load = [&](const char* text) {
    std::ofstream(path) << text;
    file.load();
    return file.list()->size();
  };
  EXPECT_TRUE(load("") == 0 && !file.problem());
  EXPECT_EQ(load("a.test\n"), 1U);
  for (const char* text : {"", "\n \n", "# a feed\n", "ip,port\n", "$TTL 60\n"}) {
    EXPECT_EQ(load(text), 1U) << text;
    EXPECT_EQ(file.problem().text, path + ": it has become empty; its earlier entries hold");
  }
  EXPECT_TRUE(load("type,value,to_ids\ndomain,a.test,0\n") == 0 && !file.problem());
  std::filesystem::remove(path);
}

TEST(an_http_request, gives_its_target_and_only_a_whole_host) {
  EXPECT_EQ(read_http_target("GET /a?b HTTP/1.1\r\n"), "/a?b");
  EXPECT_EQ(read_http_target("USER /a\r\n"), "");
  EXPECT_EQ(read_http_host("GET / HTTP/1.1\r\nhOST:  a.test \r\n"), "a.test");
  EXPECT_EQ(read_http_host("GET / HTTP/1.1\r\nHost: a.te"), "");
  EXPECT_EQ(read_http_host("GET / HTTP/1.1\r\n\r\nHost: a.test\r\n"), "");
}

}  // namespace
}  // namespace troupe::detection
