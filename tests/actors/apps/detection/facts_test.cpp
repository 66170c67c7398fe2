#include <fmt/core.h>

#include <random>

#include "actors/apps/detection/base/direction.hpp"
#include "actors/apps/detection/features/name_facts.hpp"
#include "actors/apps/detection/network/network_past.hpp"
#include "actors/apps/detection/packets/flow_table.hpp"
#include "actors/apps/detection/records/flow_log.hpp"
#include "actors/apps/detection/statistics/host_score.hpp"
#include "actors/apps/detection/story_book.hpp"
#include "tests/actors/apps/detection/played_flows.hpp"

namespace troupe::detection::played {
namespace {

using namespace std::string_literals;

address outer_peer(int number) { return *address::parse(fmt::format("203.0.113.{}", number)); }

std::string with_length(std::size_t width, const std::string& content) {
  std::string bytes;
  while (width-- > 0) bytes += static_cast<char>(content.size() >> (8 * width));
  return bytes + content;
}

std::string tls_handshake(char type, const std::string& body) {
  return "\x16\3\3" + with_length(2, type + with_length(3, body));
}

std::string client_hello(const std::string& name) {
  const std::string extension =
      name.empty() ? "" : "\0\0"s + with_length(2, with_length(2, '\0' + with_length(2, name)));
  return tls_handshake(1, std::string(34, '\3') + "\0\0\2\0\x2f\1\0"s + with_length(2, extension));
}

std::string server_certificate(const std::string& issuer, const std::string& subject) {
  const auto der = [](const std::string& content) { return "\x30\x82" + with_length(2, content); };
  const std::string fields =
      "\xa0\3\2\1\2\2\1\7" + der("rsa") + der(issuer) + der("dates") + der(subject) + der("key");
  return tls_handshake(2, "hello") +
         tls_handshake(11, with_length(3, with_length(3, der(der(fields)))));
}

std::string dns_answer(const std::string& labels, char last_byte) {
  return "id\x81\x80\0\1\0\1\0\0\0\0"s + labels + "\0\0\1\0\1\xc0\x0c\0\1\0\1ttl!\0\4\xcb\0\x71"s +
         last_byte;
}

/// Host 1 and its peers, as packets, as rows of a log, or as records.
struct contacts : testing::Test {
  pipeline_options options(bool keeps_all_signs) {
    return {.engines = {{"statistics",
                         [](const batch_ptr& batch) { return evaluate_statistics(*batch); }}},
            .on_opened = [this](const incident& alert) { opened.push_back(alert); },
            .keeps_all_signs = keeps_all_signs};
  }

  void send(const flow_key& key, std::uint8_t flags, std::string_view payload = {}) {
    const auto size = static_cast<std::uint32_t>(payload.size());
    packets.advance(now += 1ms);
    packets.add({key, now, 40 + size, size, payload, flags});
  }
  void resolve(std::string_view answer) { send({host(2), host(1), 53, 4000, ip_udp}, 0, answer); }
  /// The segments take turns, beginning with the client. An empty one has no payload.
  void converse(int peer, std::uint16_t port, std::initializer_list<std::string> segments) {
    flow_key key{host(1), outer_peer(peer), 50'000, port, ip_tcp};
    send(key, tcp_syn);
    send(opposite_of(key), tcp_syn | tcp_ack);
    for (const std::string& segment : segments)
      send(std::exchange(key, opposite_of(key)), tcp_ack, segment);
    packets.finish();
  }
  void read(const std::string& line) {
    other_fields others;
    ASSERT_TRUE(log.read_line(line, sink, others)) << line;
  }
  void zeek(int peer, int port, std::string_view members) {
    read(fmt::format(R"({{"ts":9,"id.orig_h":"10.0.0.1","id.orig_p":50000,"proto":"tcp",)"
                     R"("id.resp_h":"203.0.113.{}","id.resp_p":{},{}}})",
                     peer, port, members));
  }
  void eve(std::string_view type, int peer, int port, std::string_view members) {
    const bool is_reply = type == "fileinfo" || type == "dns";
    read(fmt::format(R"({{"timestamp":9,"event_type":"{0}","proto":"TCP","{1}_ip":"10.0.0.1",)"
                     R"("{1}_port":50000,"{2}_ip":"203.0.113.{3}","{2}_port":{4},{5}}})",
                     type, is_reply ? "dest" : "src", is_reply ? "src" : "dest", peer, port,
                     members));
  }
  void show(int peer, fact_set facts, int source = 1) {
    sink({.key = {host(source), outer_peer(peer), 50'000, 80, ip_tcp},
          .kind = record_kind::names,
          .start = now,
          .facts = facts});
    flows->flush();
  }

  [[nodiscard]] story story_of(int source = 1) {
    flows->flush();
    const hunt_result found = flows->stories().hunt({.host = host(source)});
    return found.hosts.empty() ? story{} : found.hosts.front();
  }
  [[nodiscard]] fact_set facts_with(int peer, int source = 1) {
    fact_set facts;
    for (const sign& each : story_of(source).signs)
      if (each.peer() == outer_peer(peer)) facts |= each.reason.facts;
    return facts;
  }
  void expect_the_infection() {
    EXPECT_EQ(facts_with(1),
              fact_set({fact::program_download, fact::disguised_program, fact::bare_address,
                        fact::no_user_agent, fact::unresolved_address}));
    EXPECT_EQ(facts_with(2), fact_set({fact::self_signed, fact::bare_address, fact::web_on_odd_port,
                                       fact::dynamic_dns}));
    EXPECT_EQ(facts_with(3),
              fact_set({fact::post_without_referrer, fact::old_user_agent, fact::cheap_domain}));
    EXPECT_TRUE(facts_with(4).empty());
    ASSERT_EQ(opened.size(), 1U);
    EXPECT_EQ(opened[0].kind, threat::malware);
    EXPECT_EQ(opened[0].reasons.front().detector, sum_detector);
  }

  std::vector<incident> opened;
  std::optional<pipeline> flows{options(true)};
  record_sink sink = [this](flow_record&& record) { flows->add(std::move(record)); };
  flow_table packets{100, sink};
  flow_log log;
  traffic_time now = 1000h;
};

constexpr fact_set of_a_loader{fact::program_download, fact::disguised_program,
                               fact::bare_address,     fact::no_user_agent,
                               fact::self_signed,      fact::post_without_referrer};

TEST_F(contacts, in_a_capture_show_the_facts_of_an_infection) {
  resolve(dns_answer("\1x\7duckdns\3org", 2));
  converse(1, 80,
           {"GET /a.png HTTP/1.1\r\nHost: 203.0.113.1\r\n\r\n", "HTTP/1.1 200 OK\r\n\r\nMZ"});
  converse(2, 461, {client_hello(""), server_certificate("me", "me")});
  converse(3, 80,
           {"POST / HTTP/1.1\r\nHost: a.TOP\r\nuser-agent: Mozilla/4.0\r\n\r\n", "HTTP/1.1 200"});
  converse(4, 443, {client_hello("example.org"), server_certificate("authority", "example.org")});
  expect_the_infection();
}

TEST_F(contacts, in_the_logs_of_zeek_show_the_same_facts) {
  zeek(9, 53, R"("query":"x.duckdns.org","answers":["alias.example","203.0.113.2"])");
  zeek(1, 80,
       R"("method":"GET","host":"203.0.113.1","uri":"/a.png",)"
       R"("resp_mime_types":["application/x-dosexec"])");
  zeek(2, 461, R"("version":"TLSv12","cert_chain_fps":["ab"])");
  read(R"({"ts":9,"fingerprint":"ab","certificate.subject":"O=me","certificate.issuer":"O=me"})");
  zeek(3, 80, R"("method":"POST","host":"a.TOP","uri":"/","user_agent":"Mozilla/4.0")");
  zeek(4, 443, R"("version":"TLSv12","server_name":"example.org","cert_chain_fps":["cd","ab"])");
  expect_the_infection();
}

TEST_F(contacts, in_the_log_of_suricata_show_the_same_facts) {
  eve("dns", 9, 53,
      R"("dns":{"type":"answer","rrname":"x.duckdns.org","grouped":{"A":["203.0.113.2"]}})");
  eve("http", 1, 80, R"("http":{"hostname":"203.0.113.1","url":"/a.png","http_method":"GET"})");
  eve("fileinfo", 1, 80, R"("http":{"url":"/a.png"},"fileinfo":{"magic":"PE32 executable"})");
  eve("tls", 2, 461, R"("tls":{"version":"TLS 1.2","subject":"O=me","issuerdn":"O=me"})");
  eve("http", 3, 80,
      R"("http":{"hostname":"a.TOP","url":"/","http_method":"POST","http_user_agent":"Mozilla/4"})");
  eve("tls", 4, 443, R"("tls":{"version":"TLS 1.3","sni":"example.org"})");
  expect_the_infection();
}

TEST_F(contacts, with_the_fields_of_elastic_show_the_facts_of_a_request) {
  const auto request = [&](int peer, std::string_view referrer, std::string_view members) {
    read(fmt::format(R"({{"@timestamp":9,"source":{{"ip":"10.0.0.1","port":50000}},)"
                     R"("destination":{{"ip":"203.0.113.{}","port":80}},)"
                     R"("url":{{"domain":"example.org","original":"/"}},)"
                     R"("http":{{"request":{{"method":"POST"{}}}}},{}}})",
                     peer, referrer, members));
  };
  request(1, "", R"("zeek":{"http":{"resp_mime_types":["application/x-dosexec"]}})");
  request(2, R"(,"referrer":"http://example.org/")", R"("user_agent":{"original":"curl/8"})");
  request(3, "", R"("user_agent":{"original":"curl/8"})");
  EXPECT_EQ(facts_with(1), fact_set({fact::program_download, fact::no_user_agent}));
  EXPECT_TRUE(facts_with(2).empty());
  EXPECT_EQ(facts_with(3), fact_set{fact::post_without_referrer});
}

TEST_F(contacts, of_a_virus_scanner_that_posts_without_headers_raise_no_alert) {
  resolve(dns_answer("\1a\3org", 1));
  converse(1, 80, {"POST / HTTP/1.1\r\nHost: 203.0.113.1:80\r\n\r\nhash", "HTTP/1.1 200 OK"});
  converse(2, 80,
           {"POST / HTTP/1.1\r\nHost: ocsp.example\r\nUser-Agent: x\r\n\r\n", "HTTP/1.1 200 OK"});
  EXPECT_EQ(facts_with(1), fact_set({fact::bare_address, fact::no_user_agent}));
  EXPECT_EQ(facts_with(2), fact_set{fact::post_without_referrer});
  EXPECT_TRUE(opened.empty());
}

TEST_F(contacts, know_a_certificate_that_came_before_its_connection) {
  const std::string row =
      R"({"ts":9,"id":"F1","certificate.subject":"O=me","certificate.issuer":"O=me"})";
  EXPECT_EQ(flow_log::sniff(row), "Zeek log");
  read(row);
  zeek(1, 443, R"("server_name":"example.org","cert_chain_fuids":["F1"])");
  EXPECT_EQ(facts_with(1), fact_set{fact::self_signed});
  EXPECT_EQ(flows->counts().records, 1U);
}

TEST_F(contacts, show_no_fact_that_a_log_has_no_column_for) {
  read("#fields\tts\tid.orig_h\tid.orig_p\tid.resp_h\tid.resp_p\tmethod\thost\turi\tversion");
  read("9\t10.0.0.1\t50000\t203.0.113.1\t80\tPOST\texample.org\t/\t-");
  read("9\t10.0.0.1\t50000\t203.0.113.1\t443\t-\t-\t-\tTLSv12");
  zeek(1, 443, R"("version":"TLSv12","ssl_history":"sxn")");
  eve("http", 1, 80, R"("http":{"hostname":"example.org","url":"/"})");
  eve("tls", 1, 443, R"("tls":{"subject":"CN=a","issuerdn":"CN=b"})");
  EXPECT_TRUE(facts_with(1).empty());
}

TEST_F(contacts, show_no_fact_that_the_rest_of_a_cut_packet_could_refute) {
  const std::string hello = client_hello("example.org");
  const std::string answer = dns_answer("\1a\3org", 9);
  resolve(answer);
  resolve(answer.substr(0, answer.size() - 1));
  converse(1, 80, {"POST / HTTP/1.1\r\nHost: example.org\r\n", "HTTP/1.1 200 OK\r\n"});
  converse(1, 443,
           {hello.substr(0, hello.size() - 1), server_certificate("ab", "a").substr(0, 50)});
  converse(1, 700, {"question", "reply"});
  EXPECT_TRUE(facts_with(1).empty());
}

TEST_F(contacts, show_a_program_in_a_later_response_and_in_chunks) {
  const std::string head = " HTTP/1.1\r\nHost: example.org\r\nUser-Agent: x\r\n\r\n";
  converse(1, 80,
           {"GET /a.html" + head, "HTTP/1.1 200 OK\r\n\r\nhi", "GET /setup.EXE?a.png" + head,
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n", "", "4\r\n", "", "\177ELF"});
  converse(2, 80, {"GET /a.html" + head, "HTTP/1.1 200 OK\r\n\r\nhi", "", "MZ"});
  EXPECT_EQ(facts_with(1), fact_set{fact::program_download});
  EXPECT_TRUE(facts_with(2).empty());
}

TEST_F(contacts, have_an_unresolved_address_only_if_the_answers_of_the_host_are_seen) {
  converse(1, 7000, {"question", "reply"});
  resolve(dns_answer("\1a\3org", 2));
  converse(2, 587, {"question", "reply"});
  converse(3, 443, {"question", "reply"});
  EXPECT_EQ(facts_with(1), fact_set{fact::odd_port});
  EXPECT_EQ(facts_with(2), fact_set{fact::mail_or_ftp});
  EXPECT_EQ(facts_with(3), fact_set({fact::false_tls, fact::unresolved_address}));
}

TEST_F(contacts, speak_an_unknown_protocol_only_if_enough_of_it_was_captured) {
  const auto facts_after = [&](int peer, std::size_t captured_bytes) {
    const flow_key key{host(1), outer_peer(peer), 50'000, 7000, ip_tcp};
    const std::string payload(captured_bytes, 'x');
    send(key, tcp_syn);
    send(opposite_of(key), tcp_syn | tcp_ack);
    for (const flow_key& side : {key, opposite_of(key)})
      packets.add({side, now, 140, 100, payload, tcp_ack});
    packets.finish();
    return facts_with(peer);
  };
  EXPECT_TRUE(facts_after(1, 0).empty());
  EXPECT_TRUE(facts_after(2, 15).empty());
  EXPECT_EQ(facts_after(3, 16), fact_set{fact::odd_port});
}

TEST_F(contacts, with_an_inner_peer_or_one_of_four_clients_have_no_facts) {
  sink(session(1, 2, 7000));
  for (int source = 11; source <= 14; ++source) {
    flow_record record = session(source, 2, 7000);
    record.key.target = outer_peer(1);
    sink(std::move(record));
  }
  EXPECT_TRUE(story_of(1).signs.empty());
  EXPECT_EQ(facts_with(1, 13), fact_set{fact::odd_port});
  EXPECT_TRUE(facts_with(1, 14).empty());
}

TEST_F(contacts, count_each_fact_once_and_less_on_a_second_peer) {
  flows.emplace(options(false));
  for (int peer = 1; peer < 200; ++peer) show(peer, {fact::program_download});
  EXPECT_FLOAT_EQ(story_of().score, weight_of(fact_set{fact::program_download}));
  EXPECT_EQ(story_of().signs.size(), 6U);
  show(200, {fact::bare_address, fact::self_signed, fact::disguised_program});
  EXPECT_FLOAT_EQ(story_of().score,
                  weight_of(facts_with(200)) +
                      weight_of_lesser_signs() * weight_of(fact_set{fact::program_download}));
}

TEST_F(contacts, with_a_third_peer_add_nothing_and_a_weaker_behaviour_adds_less) {
  show(1, {fact::self_signed, fact::bare_address});
  show(2, {fact::no_user_agent});
  const float score = story_of().score;
  show(3, {fact::unresolved_address});
  EXPECT_FLOAT_EQ(story_of().score, score);
  const evidence rhythm{.engine = engine_kind::statistics, .kind = threat::beacon, .score = 0.5F};
  flow_record record = session(1, 2, 80);
  record.start = now;
  flows->add_evidence(rhythm, record);
  EXPECT_FLOAT_EQ(story_of().score, score + weight_of_lesser_signs() * weight_of(rhythm));
}

TEST_F(contacts, keep_no_behaviours_from_adding_up_to_an_alert) {
  show(1, {fact::no_user_agent});
  std::uint16_t port = 80;
  for (const threat kind : {threat::beacon, threat::scan, threat::tunnel}) {
    flow_record record = session(1, 2, ++port);
    record.start = now;
    flows->add_evidence(
        {.engine = engine_kind::rules, .kind = kind, .level = severity::medium, .score = 0.6F},
        record);
  }
  flows->flush();
  ASSERT_EQ(opened.size(), 1U);
  EXPECT_EQ(opened[0].kind, threat::beacon);
}

TEST_F(contacts, raise_no_alert_by_any_single_fact_and_tell_none_that_weighs_nothing) {
  flows.emplace(options(false));
  int source = 0;
  for (const fact_info& each : all_facts) {
    show(1, {each.id}, ++source);
    EXPECT_EQ(story_of(source).signs.empty(), weight_of(fact_set{each.id}) == 0) << each.name;
  }
  EXPECT_TRUE(opened.empty());
}

TEST_F(contacts, lose_only_the_silenced_fact_and_the_incident_that_had_it) {
  show(1, of_a_loader);
  ASSERT_EQ(flows->open_incidents().size(), 1U);
  flows->set_silences({*silence::parse("detector=self_signed")});
  EXPECT_TRUE(flows->open_incidents().empty());
  show(2, {fact::self_signed, fact::odd_port});
  EXPECT_EQ(facts_with(1), of_a_loader.without({fact::self_signed}));
  EXPECT_EQ(facts_with(2), fact_set{fact::odd_port});
}

TEST_F(contacts, add_to_the_facts_from_before_a_restart) {
  show(1, {fact::program_download, fact::no_user_agent});
  const network_past past = flows->past();
  flows.emplace(options(true));
  flows->restore(past);
  show(1, {fact::self_signed});
  EXPECT_EQ(opened.size(), 1U);
  EXPECT_EQ(story_of().signs.at(0).reason.facts,
            fact_set({fact::program_download, fact::no_user_agent, fact::self_signed}));
  EXPECT_FLOAT_EQ(story_of().score, weight_of(facts_with(1)));
}

TEST_F(contacts, of_an_erased_host_leave_no_fact_answer_or_certificate) {
  zeek(9, 53, R"("query":"x.duckdns.org","answers":["203.0.113.1"])");
  zeek(1, 443, R"("version":"TLSv12","cert_chain_fps":["ab"])");
  flows->flush();
  flows->forget({{.host = host(1)}, [](incident&) { return true; }});
  read(R"({"ts":9,"fingerprint":"ab","certificate.subject":"O=me","certificate.issuer":"O=me"})");
  EXPECT_TRUE(story_of().signs.empty());
  zeek(1, 443, R"("version":"TLSv12")");
  EXPECT_EQ(facts_with(1), fact_set{fact::bare_address});
}

TEST_F(contacts, forget_their_facts_after_twelve_hours_without_any) {
  show(1, {fact::no_user_agent});
  now += 12h + 1ns;
  show(1, {fact::self_signed});
  EXPECT_EQ(story_of().signs.at(1).reason.facts, fact_set{fact::self_signed});
}

TEST(the_facts_of_a_name, are_those_of_its_longest_known_suffix) {
  EXPECT_EQ(facts_of_name("CheckIP.dyndns.org."), fact_set{fact::own_address_lookup});
  EXPECT_EQ(facts_of_name("home.dyndns.org"), fact_set{fact::dynamic_dns});
  for (const char* name : {"", "..", "notduckdns.org", "top.example", "laptop"})
    EXPECT_TRUE(facts_of_name(name).empty()) << name;
}

TEST(a_content_reader, takes_no_damaged_certificate_of_two_names_for_self_signed) {
  const unsigned seed = std::random_device()();
  SCOPED_TRACE(seed);
  std::mt19937 rng(seed);
  for (int round = 0; round < 2000; ++round) {
    std::array messages{server_certificate("authority", "example.org"), dns_answer("\1a\3org", 1)};
    for (std::string& bytes : messages) {
      bytes[rng() % bytes.size()] = static_cast<char>(rng());
      bytes.resize(1 + rng() % bytes.size());
    }
    content_reader reader;
    reader.read_request(client_hello("example.org"), true);
    reader.read_response(messages[0]);
    ASSERT_TRUE(reader.take().empty());
    ASSERT_LE(read_dns_answer(messages[1]).value_or(dns_question{}).addresses.size(), 1U);
  }
}

}  // namespace
}  // namespace troupe::detection::played
