#include <fmt/core.h>

#include <random>

#include "actors/apps/detection/network/home_network.hpp"
#include "actors/apps/detection/network/host_roles.hpp"
#include "actors/apps/detection/network/partial_records.hpp"
#include "actors/apps/detection/story_book.hpp"
#include "tests/actors/apps/detection/played_flows.hpp"

namespace troupe::detection::played {
namespace {

using role_list = std::vector<std::string_view>;

/// 11.0.0.0 plus the number.
address stranger(int number) {
  address out = host(number);
  out.bytes[12] = 11;
  return out;
}

flow_record outbound(flow_record record) {
  record.key.target.bytes[12] = 11;
  return record;
}

flow_record client_retry(int serial) { return attempt(1000 + serial % 150, 2, 443); }

void serve_150_clients(traffic& site) {
  site.play(150, 1s, [](int serial) { return session(1000 + serial % 150, 2, 443); });
  site.now += 1min;
}

void serve_mail(traffic& site) {
  site.play(3, 1s, [](int serial) { return session(serial, 1, 25); });
}

flow_record block_list_question(int serial) {
  return question(fmt::format("{}.{}.113.203.combined.list.example", serial % 250, serial / 250));
}

flow_record sample_of(flow_record record, std::uint8_t flags, float rate, float bytes = 60) {
  const float packets = std::isnan(rate) ? 1 : rate;
  record.sent = {.packets = packets, .bytes = bytes * packets, .flags = flags};
  record.received = {};
  record.sampling = rate;
  return record;
}

flow_record datagram_of(flow_record record) {
  record.key.transport = ip_udp;
  record.sent.flags.reset();
  return record;
}

/// As a reader gives it if the exporter has seen only the responses.
flow_record responses_of(const address& server, std::uint16_t port, float bytes, float rate = 1) {
  return {.key = {host(2), server, 40'000, port, ip_udp},
          .received = {.packets = 10 * rate, .bytes = 10 * rate * bytes},
          .sampling = rate};
}

TEST(the_home_network, is_private_unless_it_is_named_and_gives_each_flow_its_direction) {
  const auto direction = [](const std::string& home, const char* source, const char* target) {
    feature_row row;
    home_network(*home_network::parse(std::array{home}))
        .measure({address::parse(source).value(), address::parse(target).value()}, row);
    return fmt::format("{}{}{}", row[feature::is_inbound], row[feature::is_outbound],
                       row[feature::is_inner]);
  };
  EXPECT_EQ(direction("", "172.32.0.0", "172.31.255.255"), "100");
  EXPECT_EQ(direction("", "fd00::1", "2001:db8::1"), "010");
  EXPECT_EQ(direction("", "192.168.0.1", "224.0.0.251"), "001");
  EXPECT_EQ(direction("", "192.0.2.1", "198.51.100.1"), "000");
  EXPECT_EQ(direction("192.0.2.0/24", "10.0.0.1", "192.0.2.1"), "100");
  EXPECT_EQ(direction("192.0.2.0/24, private", "10.0.0.1", "192.0.2.1"), "001");
  for (const std::string text : {"10.0.0.0/33", "office", "0.0.0.0/0", "::/0"}) {
    const auto ranges = home_network::parse(std::array{"::1," + text});
    ASSERT_FALSE(ranges);
    EXPECT_NE(ranges.error().text.find("'" + text + "'"), std::string::npos);
  }
  EXPECT_TRUE(home_network::parse(std::vector<std::string>(256, "::1")));
  EXPECT_FALSE(home_network::parse(std::vector<std::string>(257, "::1")));
}

TEST(a_role, needs_three_served_clients_and_lapses_after_a_week) {
  traffic site;
  site.play(9, 1s, [](int serial) { return attempt(serial, 1, 53); });
  site.play(9, 1s, [](int serial) { return session(5 + serial % 2, 1, 53); });
  EXPECT_EQ(site.flows.roles_of(host(1)), role_list{});
  site.play(1, 1s, session(7, 1, 53));
  EXPECT_EQ(site.row[feature::target_is_resolver], 1);
  EXPECT_EQ(site.flows.roles_of(host(1)), (role_list{"resolver", "server"}));
  site.play(1, 168h, session(1, 2, 80));
  EXPECT_EQ(site.row[feature::source_is_resolver], 1);
  site.play(1, 1ns, session(1, 2, 80));
  EXPECT_EQ(site.row[feature::source_is_resolver], 0);
}

TEST(alerts_and_names, count_in_no_window) {
  for (const record_kind kind : {record_kind::alert, record_kind::names}) {
    traffic site;
    flow_record record = attempt(1, 2, 53);
    record.dns = dns_question{"www.example.org"};
    flow_record other = record;
    other.kind = kind;
    EXPECT_EQ(site.play(600, 1ms, other), "");
    EXPECT_TRUE(site.flows.describe(host(1)).empty());
    site.play(1, 1ms, record);
    for (const feature id : {feature::source_packets, feature::target_flows, feature::pair_flows,
                             feature::domain_questions})
      EXPECT_EQ(site.row[id], 1) << name_of(id);
  }
}

TEST(a_monitor, may_poll_inner_hosts_but_not_the_outside) {
  traffic site;
  EXPECT_EQ(site.play(600, 20s, [](int serial) { return session(1, 5 + serial % 3, 9000); }), "");
  EXPECT_EQ(site.flows.roles_of(host(1)), role_list{"monitor"});
  EXPECT_EQ(site.play(20, 1min, outbound(session(1, 9, 9001))), "rhythm");
  EXPECT_EQ(traffic().play(40, 30s, [](int serial) { return session(1, 5 + serial % 2, 9000); }),
            "rhythm");
}

TEST(a_monitor, hides_neither_spraying_nor_a_sweep) {
  traffic site;
  site.play(60, 20s, [](int serial) { return session(1, 5 + serial % 3, 9000); });
  ASSERT_EQ(site.flows.roles_of(host(1)), role_list{"monitor"});
  site.play(25, 1s, [](int serial) {
    flow_record record = session(1, serial, 8000);
    record.sent.payload_bytes = record.received.payload_bytes = 0;
    return record;
  });
  EXPECT_NE(summary_of(site.flows.stories().hunt({}).hosts.at(0)).find("uses none of those"),
            std::string::npos);
  EXPECT_EQ(site.play(42, 1s, [](int serial) { return session(1, serial / 2, 22, "ssh"); }),
            "spraying");
}

TEST(questions_to_a_block_list, are_no_tunnel_up_to_a_limit_that_is_higher_for_a_mail_server) {
  traffic site;
  EXPECT_EQ(site.play(2299, 1s, block_list_question), "");
  EXPECT_EQ(site.play(1, 1s, block_list_question), "many_names");
  traffic mail;
  serve_mail(mail);
  EXPECT_EQ(mail.play(3000, 1s, block_list_question), "");
  EXPECT_EQ(mail.flows.counts().engines["statistics"].suspicions, 0U) << "not even weak ones";
  const auto with_data = [](int serial) {
    return question(fmt::format("1.2.3.4.data{:016}.tunnel.example", serial));
  };
  EXPECT_EQ(mail.play(300, 1s, with_data), "many_names");
}

TEST(known_clients_that_retry, are_one_outage_and_hide_no_flood) {
  traffic site;
  serve_150_clients(site);
  EXPECT_EQ(site.play(9, 1ms, client_retry), "");
  ASSERT_EQ(site.play(3000, 1ms, client_retry), "known_clients_retry");
  EXPECT_EQ(site.opened[0].silence, "kind=outage target=10.0.0.2");
  const auto forged = [](int serial) { return attempt(serial, 2, 443); };
  EXPECT_EQ(site.play(199, 1ms, forged), "");
  EXPECT_EQ(site.play(1, 1ms, forged), "many_sources");
}

TEST(known_clients_that_retry, are_a_flood_beyond_30_attempts_in_10_seconds) {
  traffic site;
  serve_150_clients(site);
  EXPECT_EQ(site.play(150 * 30, 1ms, client_retry), "known_clients_retry");
  EXPECT_EQ(site.play(150 * 13, 1ms, client_retry), "many_attempts");
}

TEST(retries_without_an_end, are_malware_only_towards_the_outside) {
  EXPECT_EQ(traffic().play(500, 10s, attempt(1, 2, 5000)), "");
  EXPECT_EQ(traffic().play(100, 10s, outbound(attempt(1, 2, 5000))), "endless_retries");
}

TEST(a_slow_search_for_peers_that_share_files, is_a_low_scan) {
  const auto level_after = [](float bytes, traffic_time gap) {
    traffic site;
    site.play(2, 1min, [&](int serial) {
      flow_record record = session(1, serial, 6000);
      record.received.bytes = bytes;
      return record;
    });
    site.play(25, gap, [](int serial) { return attempt(1, serial, 6000); });
    return site.opened.at(0).level;
  };
  EXPECT_EQ(level_after(1e5F, 30s), severity::low);
  EXPECT_EQ(level_after(5000, 30s), severity::medium);
  EXPECT_EQ(level_after(1e5F, 1s), severity::medium);
}

TEST(denied_flows, have_failed_even_without_counters) {
  for (const bool is_denied : {false, true}) {
    const auto logged = [&](int serial) {
      return flow_record{.key = attempt(1, 2, serial).key, .is_denied = is_denied};
    };
    EXPECT_EQ(traffic().play(15, 1s, logged), is_denied ? "port_scan" : "");
  }
}

TEST(responses_alone, are_a_reflection_only_if_they_are_amplified) {
  const auto detectors = [](std::uint16_t port, float bytes, float rate = 1) {
    return traffic().play(
        200, 10ms, [&](int serial) { return responses_of(stranger(serial), port, bytes, rate); });
  };
  EXPECT_EQ(detectors(1900, 320), "reflection");
  EXPECT_EQ(detectors(53, 1400), "reflection");
  EXPECT_EQ(detectors(123, 468, 1000), "sampled_probes");
  EXPECT_EQ(detectors(123, 76) + detectors(53, 600) + detectors(443, 1300), "");
  EXPECT_EQ(
      traffic().play(200, 10ms, [](int serial) { return responses_of(host(serial), 161, 900); }),
      "");
}

TEST(responses_alone, count_as_amplified_from_250_bytes_and_in_dns_from_1000) {
  EXPECT_TRUE(has_only_amplified_responses(responses_of(stranger(1), 123, 250)));
  EXPECT_FALSE(has_only_amplified_responses(responses_of(stranger(1), 123, 249)));
  EXPECT_TRUE(has_only_amplified_responses(responses_of(stranger(1), 53, 1000)));
  EXPECT_FALSE(has_only_amplified_responses(responses_of(stranger(1), 53, 999)));
}

// Of 100,000 packets a second, one is sampled every 10 ms.
TEST(a_large_flood, is_found_at_a_sampling_of_1_in_1000) {
  const auto syn = [](int source) { return sample_of(attempt(source, 2, 80), tcp_syn, 1000); };
  const auto udp = [&](int source) {
    flow_record record = datagram_of(syn(source));
    record.key.target_port = 27'000;
    return record;
  };
  for (const auto& make : std::initializer_list<std::function<flow_record(int)>>{
           syn, udp, [&](int) { return syn(1); }}) {
    traffic site;
    EXPECT_EQ(site.play(49, 10ms, make), "");
    EXPECT_EQ(site.play(1, 10ms, make), "sampled_probes");
  }
  traffic site;
  const auto ack = [](int serial) { return sample_of(attempt(serial, 2, 80), tcp_ack, 1000); };
  EXPECT_EQ(site.play(60, 1s, ack), "");
  EXPECT_EQ(site.play(1000, 10ms, ack), "sampled_surge");
}

TEST(samples, raise_nothing_for_busy_servers_and_clients_but_show_a_scan) {
  for (const float rate : {1000.0F, missing}) {
    std::mt19937 random(7);
    const auto ordinary = [&](int serial) {
      const std::array records{attempt(serial, 2, 443),
                               attempt(serial, 3, 22),
                               outbound(attempt(1, serial, 443)),
                               outbound(attempt(4, serial, 25)),
                               datagram_of(attempt(serial, 5, 53)),
                               datagram_of(attempt(serial, 6, 443))};
      const std::array<std::uint8_t, 6> flags{tcp_syn,           tcp_ack,           tcp_ack,
                                              tcp_ack | tcp_psh, tcp_ack | tcp_fin, tcp_rst};
      const flow_record& record = records.at(random() % 6);
      return sample_of(record, flags.at(random() % 6), rate);
    };
    traffic site;
    EXPECT_EQ(site.play(20'000, 3ms, ordinary), "") << rate;
    const auto probe = [&](int serial) { return sample_of(attempt(8, 9, serial), tcp_syn, rate); };
    EXPECT_EQ(site.play(500, 3ms, probe), "port_scan");
  }
}

TEST(the_past, gives_a_new_pipeline_the_roles_and_the_known_clients) {
  traffic before;
  serve_mail(before);
  serve_150_clients(before);
  const network_past written = before.flows.past();
  traffic after;
  after.now = before.now;
  after.flows.restore(written);
  EXPECT_EQ(after.flows.roles_of(host(1)), (role_list{"mail_server", "server"}));
  EXPECT_TRUE(after.flows.past().rows.empty()) << "writing it again would renew its retention";
  EXPECT_EQ(after.play(3000, 1ms, client_retry), "known_clients_retry");
  EXPECT_EQ(after.row[feature::target_usual_flows], before.row[feature::target_usual_flows]);
  EXPECT_EQ(after.row[feature::target_clients], 150);

  before.play(1, 1s, outbound(session(7, 8, 80)));
  EXPECT_EQ(before.flows.past(written.records).rows.size(), 3U);
  before.flows.forget({{.host = stranger(8)}, [](incident&) { return false; }});
  EXPECT_TRUE(before.flows.past(written.records).rows.empty());
}

TEST(the_past, has_the_usual_logins_uploads_and_paths_of_administration) {
  const auto login = [](int serial) { return session(1, 5 + serial % 20, 22, "ssh"); };
  flow_record upload = outbound(session(1, 2, 443));
  upload.sent.bytes = 3e6F;
  traffic before;
  before.play(100, 3min + 1s, login);
  before.play(1, 1s, upload);
  traffic after;
  after.now = before.now + 2h;
  after.flows.restore(before.flows.past());
  EXPECT_EQ(after.play(40, 1s, login), "") << "known hosts are not sprayed";
  EXPECT_EQ(after.row[feature::pair_usual_sessions], 1);
  after.play(1, 1s, session(1, 99, 22, "ssh"));
  EXPECT_EQ(after.row[feature::source_admin_hosts], 1);
  EXPECT_EQ(after.row[feature::source_peak_admin_hosts], 20);
  after.play(1, 1s, upload);
  EXPECT_EQ(after.row[feature::source_peak_upload_bytes], 3e6F);
}

}  // namespace
}  // namespace troupe::detection::played
