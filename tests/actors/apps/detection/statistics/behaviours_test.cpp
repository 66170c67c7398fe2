#include <map>
#include <random>

#include "actors/apps/detection/features/traffic_history.hpp"
#include "actors/apps/detection/packets/payload_facts.hpp"
#include "tests/actors/apps/detection/played_flows.hpp"

namespace troupe::detection::played {
namespace {

/// Plays flows through the features and the statistics alone, and keeps each detector's best score.
struct scores {
  float play(const std::string& detector, int count, traffic_time gap,
             const std::function<flow_record(int)>& make) {
    flow_batch batch(static_cast<std::size_t>(count));
    for (measured_flow& flow : batch) {
      flow.record = make(++serial);
      flow.record.start = now += gap;
      flow.record.end += now;
      history.measure(flow);
    }
    const findings found = evaluate_statistics(batch);
    reasons += found.suspicions.size();
    float best = 0;
    for (const evidence& reason : found.suspicions) {
      EXPECT_TRUE(reason.score >= 1 || !reason.is_sure);
      if (detector.empty() || reason.detector == detector) best = std::max(best, reason.score);
    }
    return best;
  }
  float play(const std::string& detector, int count, traffic_time gap, const flow_record& record) {
    return play(detector, count, gap, [&](int) { return record; });
  }
  /// Host 1 is active in so many hours.
  scores& watch(int hours) {
    play("", hours + 1, 1h, session(1, 9999, 53, "dns"));
    serial = 100;
    return *this;
  }

  traffic_history history{10'000, suspected_threats};
  traffic_time now = 1000h;
  int serial = 100;
  std::size_t reasons = 0;
};

void expect_limit(const std::string& detector, int count, traffic_time gap,
                  const std::function<flow_record(int)>& make, int past_hours = 0) {
  scores network;
  const float below = network.watch(past_hours).play(detector, count - 1, gap, make);
  EXPECT_TRUE(below > 0.7F && below < 1) << detector << " has " << below;
  EXPECT_EQ(network.play(detector, 1, gap, make), 1) << detector;
}

flow_record carrying(flow_record record, float sent, float received) {
  record.sent.payload_bytes = sent;
  record.sent.bytes = sent + 320;
  record.received.payload_bytes = received;
  record.received.bytes = received + 320;
  return record;
}

flow_record outward(int port, const std::string& protocol = "") {
  flow_record record = session(1, 2, port, protocol);
  record.key.target = *address::parse("198.51.100.9");
  return record;
}

std::string random_text(int seed, std::size_t size, std::string_view letters) {
  std::mt19937 rng(static_cast<unsigned>(seed));
  std::string text;
  while (text.size() < size) text += letters[rng() % letters.size()];
  return text;
}

TEST(a_score, is_the_fraction_of_the_limit_from_three_tenths_on) {
  const flow_record login = session(1, 2, 902, "vnc");
  EXPECT_FLOAT_EQ(scores().play("short_logins", 11, 2s, login), 11.0F / 12);
  EXPECT_FLOAT_EQ(scores().play("short_logins", 12, 50s, login), 0.9F * 0.9F * 0.9F);
  const auto probe = [](int serial) { return attempt(1, 2, serial); };
  EXPECT_EQ(scores().play("", 4, 1s, probe), 0);
  EXPECT_FLOAT_EQ(scores().play("", 5, 1s, probe), 5.0F / 15);
}

TEST(a_slow_web_rhythm, is_weak_evidence_that_comes_sparingly) {
  scores network;
  EXPECT_FLOAT_EQ(network.play("slow_rhythm", 1024, 5min, outward(443, "tls")), 0.7F);
  EXPECT_LT(network.reasons, 64U);
}

TEST(spraying, repeats_logins_on_new_hosts_unlike_an_administrator_or_a_monitor) {
  const auto twice = [](int serial) { return session(1, (serial + 1) / 2, 22, "ssh"); };
  expect_limit("spraying", 40, 1s, twice);
  expect_limit("spraying", 10, 1s, [](int serial) {
    flow_record record = session(1, serial, 21, "ftp");
    record.rejected_logins = 1;
    return record;
  });
  const auto round = [](int serial) { return session(1, 5 + serial % 50, 22, "ssh"); };
  scores admin;
  EXPECT_FLOAT_EQ(admin.play("spraying", 50, 1s, round), 0.6F);
  admin.now += 24h;
  EXPECT_EQ(admin.play("", 150, 1s, round), 0);
  const auto banner = [&](int serial) { return carrying(round(serial), 30, 40); };
  EXPECT_EQ(scores().play("spraying", 150, 1s, banner), 0);
}

TEST(guessing_at_kerberos, gets_no_tickets_unlike_a_terminal_server) {
  const flow_record error = carrying(session(1, 2, 88), 250, 180);
  expect_limit("denied_accounts", 30, 1s, [&](int) { return flow_record(error); });
  const auto logins = [&](int serial) { return serial % 2 ? error : carrying(error, 330, 1500); };
  EXPECT_LT(scores().play("", 500, 1s, logins), 0.31F);
}

TEST(many_binds_of_one_size, alert_only_from_a_host_that_never_made_them) {
  const auto bind = [](int) { return carrying(session(1, 2, 636), 700, 2000); };
  expect_limit("many_accounts", 100, 1s, bind, 24);
  EXPECT_FLOAT_EQ(scores().play("many_accounts", 500, 1s, bind), 0.6F);
}

TEST(a_login_reply, of_ldap_or_smb_is_read_at_any_length) {
  using namespace std::string_literals;
  const std::string smb = "\0\0\0\x49\xfeSMB\x40\0\1\0"s;
  const std::map<std::string, login_reply> replies{
      {"\x30\x0c\2\1\1\x61\7\x0a\1\x31"s, login_reply::rejected},
      {"\x30\x84\0\0\0\x10\2\2\1\0\x61\x84\0\0\0\7\x0a\1\0"s, login_reply::accepted},
      {"\x30\x0c\2\1\1\x65\7\x0a\1\x31"s, login_reply::none},
      {smb + "\x6d\0\0\xc0\1\0"s, login_reply::rejected},
      {smb + "\0\0\0\0\1\0"s, login_reply::accepted},
      {smb + "\0\0\0\0\5\0"s, login_reply::none},
      {"001 NO [AUTHENTICATIONFAILED]"s, login_reply::rejected},
      {"\0\0\0\x23\xffSMB\x73\x6d\0\0\xc0\0\0\0\0\0"s, login_reply::rejected}};
  for (const auto& [bytes, reply] : replies) {
    EXPECT_EQ(read_login_reply(bytes), reply);
    for (std::size_t size = 0; size < bytes.size(); ++size)
      EXPECT_EQ(read_login_reply(bytes.substr(0, size)), login_reply::none);
  }
}

TEST(a_sweep, meets_absent_hosts_unlike_health_checks_and_uses_none_unlike_an_inventory) {
  const auto half_open = [](int serial) {
    flow_record record = attempt(1, serial, 9100);
    if (serial % 2 == 0) record.received = {.packets = 1, .bytes = 40, .flags = tcp_syn | tcp_ack};
    return record;
  };
  expect_limit("open_sweep", 50, 10ms, half_open);
  const auto open = [&](int serial) { return half_open(2 * (serial % 80 + 5)); };
  EXPECT_FLOAT_EQ(scores().play("", 400, 100ms, open), 0.6F);
  expect_limit("open_sweep", 25, 10ms, open, 24);
  const auto inventory = [](int serial) {
    return serial % 3 ? session(1, serial, 9100) : attempt(1, serial, 9100);
  };
  EXPECT_EQ(scores().play("open_sweep", 200, 10ms, inventory), 0);
}

TEST(a_sweep, pings_strangers_unlike_a_proxy_that_measures_the_way_to_its_servers) {
  const auto pings_after = [](flow_record (*contact)(int)) {
    return scores().play("open_sweep", 200, 10ms, [&](int serial) {
      const int target = (serial + 1) / 2;
      if (serial % 2 == 1) return contact(target);
      const float replies = target % 3 == 0 ? 0 : 1;
      return flow_record{.key = {host(1), host(target), 8, 0, ip_icmp},
                         .sent = {.packets = 1, .bytes = 84},
                         .received = {.packets = replies, .bytes = 84 * replies}};
    });
  };
  EXPECT_EQ(pings_after([](int target) { return attempt(1, target, 443); }), 1);
  EXPECT_EQ(pings_after([](int target) { return session(1, target, 443); }), 0);
}

TEST(held_connections, get_no_response_unlike_a_pool_and_never_did_unlike_a_proxy) {
  const auto held = [](int port, float received) {
    flow_record record = carrying(session(1, 2, port), 300, received);
    record.end = 60s;
    return record;
  };
  expect_limit("held_connections", 100, 10ms, [&](int) { return held(80, 0); });
  EXPECT_EQ(scores().play("held_connections", 500, 10ms, held(80, 300)), 0);
  EXPECT_FLOAT_EQ(scores().play("held_connections", 500, 10ms, held(2003, 0)), 0.5F);
  scores proxy;
  proxy.play("", 2000, 10ms, held(80, 5000));
  EXPECT_EQ(proxy.play("held_connections", 200, 10ms, held(80, 0)), 0);
}

TEST(polling_inside_a_connection, has_requests_of_one_size_unlike_a_keep_alive_or_a_chat) {
  const auto part = [](int port, float bytes) {
    flow_record record = carrying(outward(port), bytes, 100);
    record.kind = record_kind::continuation;
    record.sent.data_packets = 1;
    return record;
  };
  const auto connected = [](int port) {
    scores network;
    network.play("", 1, 1s, outward(port));
    return network;
  };
  EXPECT_FLOAT_EQ(connected(7000).play("", 29, 30s, part(7000, 200)), 29.0F / 30);
  EXPECT_EQ(connected(7000).play("inner_rhythm", 30, 30s, part(7000, 200)), 1);
  EXPECT_FLOAT_EQ(connected(443).play("", 100, 30s, part(443, 200)), 0.7F);
  EXPECT_EQ(connected(7000).play("", 100, 30s, part(7000, 40)), 0);
  const auto chat = [&](int serial) {
    return part(7000, static_cast<float>(100 + serial * 97 % 400));
  };
  EXPECT_EQ(connected(7000).play("", 100, 30s, chat), 0);
  flow_record logged = carrying(outward(443), 60'000, 60'000);
  logged.sent.packets = 600;
  logged.end = 5h;
  EXPECT_FLOAT_EQ(scores().play("inner_rhythm", 1, 1s, logged), 0.4F);
}

TEST(a_tunnel_in_icmp, gets_replies_that_are_no_copies_unlike_a_ping_of_any_size) {
  const auto echoes = [](float sent, float received) {
    return flow_record{.key = {host(1), host(2), 8, 0, ip_icmp},
                       .sent = {.packets = 10, .bytes = 10 * sent},
                       .received = {.packets = 10, .bytes = 10 * received}};
  };
  expect_limit("odd_echoes", 10, 10s, [&](int) { return echoes(90, 400); });
  EXPECT_EQ(scores().play("", 300, 10s, echoes(84, 84)), 0);
  EXPECT_FLOAT_EQ(scores().play("", 300, 10s, echoes(1500, 1500)), 0.6F);
  flow_record paired = echoes(84, 84);
  paired.odd_echoes = 10;
  expect_limit("odd_echoes", 10, 10s, [&](int) { return paired; });
  paired = echoes(90, 110);
  paired.odd_echoes = 0;
  EXPECT_EQ(scores().play("", 300, 10s, paired), 0);
}

TEST(web_sessions_of_one_size, are_a_weak_sign_at_uneven_gaps_unless_their_target_is_common) {
  const auto score = [](int count, int clients, int size_step) {
    scores network;
    for (int client = 2; client <= clients; ++client)
      network.play("", 1, 1s, session(client, 99, 443));
    float best = 0;
    for (int i = 0; i < count; ++i) {
      const flow_record record =
          carrying(session(1, 99, 443, "tls"), static_cast<float>(600 + i % 8 * size_step), 900);
      best = std::max(best, network.play("like_sessions", 1, 100ms * (1 << i % 4 * 2), record));
    }
    return best;
  };
  EXPECT_FLOAT_EQ(score(400, 3, 1), 0.5F);
  EXPECT_EQ(score(119, 1, 1), 0);
  EXPECT_EQ(score(400, 4, 1), 0);
  EXPECT_EQ(score(400, 1, 100), 0);
}

TEST(a_tunnel_without_a_domain, is_told_from_the_long_names_of_content_networks) {
  const auto hex = [](int seed, std::size_t size) {
    return random_text(seed, size, "0123456789abcdef");
  };
  const auto bare = [&](int serial) {
    return question("t." + hex(serial, 60) + ".0" + hex(-serial, 20));
  };
  expect_limit("encoded_names", 40, 1s, bare);
  const auto content = [&](int serial) {
    return question(hex(serial, 40) + ".edge-cache.network" + std::to_string(serial % 10) + ".com");
  };
  EXPECT_EQ(scores().play("encoded_names", 300, 1s, content), 0);
}

TEST(generated_domains, are_random_and_absent_unlike_dead_links_or_the_probes_of_browsers) {
  const auto asks = [](const std::string& letters, const std::string& ending, std::uint8_t code) {
    return [=](int serial) {
      flow_record record = question(random_text(serial, 12, letters) + ending);
      record.dns->response_code = code;
      return record;
    };
  };
  const std::string all = "abcdefghijklmnopqrstuvwxyz";
  expect_limit("generated_domains", 25, 1s, asks("bcdfghjk", ".net", 3));
  EXPECT_EQ(scores().play("generated_domains", 60, 1s, asks(all, ".net", 3)), 1);
  EXPECT_EQ(scores().play("", 60, 1s, asks(all, ".net", 0)), 0);
  EXPECT_EQ(scores().play("", 60, 1s, asks(all, "", 3)), 0);
  EXPECT_EQ(scores().play("", 60, 1s, asks(all, ".corp.example", 3)), 0);
  EXPECT_FLOAT_EQ(scores().play("", 200, 1s, asks("aeiolnst", ".net", 3)), 0.7F);
}

TEST(an_upload, alerts_after_a_day_without_one_unlike_a_nightly_backup) {
  const auto upload = [](int) { return carrying(outward(443, "tls"), 50e6F, 5000); };
  expect_limit("unusual_upload", 5, 1s, upload, 24);
  scores backup;
  EXPECT_FLOAT_EQ(backup.play("unusual_upload", 10, 1s, upload), 0.6F);
  EXPECT_EQ(backup.watch(30).play("unusual_upload", 10, 1s, upload), 0);
}

TEST(new_paths_of_administration, alert_from_a_workstation_unlike_daily_work_or_a_file_server) {
  const auto visit = [](int serial) { return carrying(session(1, serial, 5985), 50'000, 50'000); };
  expect_limit("new_admin_paths", 5, 1min, visit, 24);
  EXPECT_FLOAT_EQ(scores().play("", 1, 1min, visit), 0.3F);
  scores admin;
  EXPECT_FLOAT_EQ(admin.play("", 8, 1min, visit), 0.6F);
  EXPECT_LT(admin.watch(24).play("", 8, 1min, visit), 0.31F);
  scores shares;
  shares.play("", 3, 1min, [](int serial) { return session(serial, 2, 445); });
  EXPECT_EQ(shares.play("", 1, 1min, session(1, 2, 445)), 0);
}

TEST(mail_to_many_servers_and_steady_datagrams, are_weak_evidence) {
  const auto mail = [](int serial) {
    flow_record record = outward(25, "smtp");
    record.key.target.bytes[15] = static_cast<std::uint8_t>(serial);
    return record;
  };
  EXPECT_EQ(scores().play("direct_mail", 4, 1s, mail), 0);
  EXPECT_FLOAT_EQ(scores().play("direct_mail", 10, 1s, mail), 0.7F);
  flow_record datagram = outward(7000);
  datagram.key.transport = ip_udp;
  EXPECT_FLOAT_EQ(scores().play("datagram_rhythm", 12, 1min, datagram), 0.5F);
  datagram.protocol = "ntp";
  EXPECT_EQ(scores().play("", 12, 1min, datagram), 0);
}

}  // namespace
}  // namespace troupe::detection::played
