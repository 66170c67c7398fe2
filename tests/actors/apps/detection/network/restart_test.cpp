#include <fmt/core.h>

#include <algorithm>
#include <cmath>

#include "actors/apps/detection/past_rows.hpp"
#include "actors/apps/detection/story_book.hpp"
#include "actors/modules/privacy/subject.hpp"
#include "tests/actors/apps/detection/played_flows.hpp"

namespace troupe::detection::played {
namespace {

using stage = std::function<void(traffic&)>;

void restart_from(const traffic& before, traffic& after, bool is_replayed = false) {
  network_past past = before.flows.past();
  EXPECT_EQ(drop_unreadable(past), 0U);
  past.is_replayed = is_replayed;
  after.flows.restore(past);
  after.now = before.now;
  after.serial = before.serial;
}

std::string incidents_in(traffic& site, const stage& play) {
  site.opened.clear();
  play(site);
  std::string out;
  for (const incident& alert : site.opened) {
    out += fmt::format("{} {} {}", alert.reasons.front().detector, alert.id, alert.flows);
    for (const evidence& reason : alert.reasons) {
      out.append(" ").append(reason.summary);
      for (const measurement& each : reason.measurements)
        out += fmt::format(" {}={}/{}/{}", each.name, each.value, each.threshold, each.usual);
    }
  }
  return out;
}

/// The second stage gives the same incidents after a restart as without one, and others without the past.
void expect_same_after_restart(const std::string& detector, const stage& first,
                               const stage& second) {
  traffic steady;
  traffic restarted;
  traffic forgetful;
  first(steady);
  restart_from(steady, restarted);
  forgetful.now = steady.now;
  forgetful.serial = steady.serial;
  const std::string expected = incidents_in(steady, second);
  EXPECT_EQ(expected.substr(0, expected.find(' ')), detector);
  EXPECT_EQ(incidents_in(restarted, second), expected);
  EXPECT_NE(incidents_in(forgetful, second), expected);
}

stage flows_of(int count, traffic_time gap, const std::function<flow_record(int)>& make) {
  return [=](traffic& site) { site.play(count, gap, make); };
}

flow_record call_out(int /*serial*/) {
  flow_record record = session(1, 2, 7000);
  record.key.target = *address::parse("198.51.100.9");
  return record;
}

flow_record long_name(int serial) {
  return question(fmt::format("{:a>50}.{:b>20}.store.example", serial, serial));
}

stage weak_sign_of(threat kind) {
  return [kind](traffic& site) {
    flow_record record = attempt(1, 2, 100 + static_cast<int>(kind));
    record.start = record.end = site.now += 1min + 7ns;
    site.flows.add_evidence({.kind = kind,
                             .detector = std::string(name_of(kind)),
                             .summary = "1+1, 100% a=b \xff\n",
                             .measurements = {{"slope", -0.1F, 3}},
                             .score = 0.9F},
                            record);
  };
}

TEST(a_restart, keeps_the_rhythm_of_a_pair) {
  expect_same_after_restart("rhythm", flows_of(12, 20min + 1ns, call_out),
                            flows_of(12, 20min, call_out));
}

TEST(a_restart, keeps_the_day_that_a_host_was_watched) {
  expect_same_after_restart("new_admin_paths",
                            flows_of(25, 1h, [](int) { return session(1, 9999, 53, "dns"); }),
                            flows_of(5, 1min, [](int serial) { return session(1, serial, 5985); }));
}

TEST(a_restart, keeps_the_hour_of_a_slow_scan_and_counts_no_port_twice) {
  const auto probe = [](int serial) { return attempt(1, 2, 1 + (serial - 100) / 2); };
  expect_same_after_restart("port_scan", flows_of(16, 1min, probe), flows_of(14, 1min, probe));
}

TEST(a_restart, keeps_the_usual_names_of_a_domain) {
  expect_same_after_restart("", flows_of(150, 2min, long_name), flows_of(45, 1s, long_name));
}

TEST(a_restart, keeps_the_names_of_the_hour_and_counts_none_twice) {
  expect_same_after_restart("long_names", flows_of(30, 1s, long_name),
                            flows_of(30, 1s, [](int serial) { return long_name(serial - 20); }));
}

TEST(a_restart, keeps_the_visitors_whose_retries_are_an_outage) {
  const auto visits = [](flow_record record) {
    record.key.source.bytes[12] = 11;
    return record;
  };
  const auto served = [&](int serial) { return visits(session(serial % 150, 2, 443)); };
  const auto retry = [&](int serial) { return visits(attempt(serial % 150, 2, 443)); };
  const stage first = [&](traffic& site) {
    site.play(150, 1s, served);
    site.now += 1min;
  };
  expect_same_after_restart("known_clients_retry", first, flows_of(3000, 1ms, retry));
}

TEST(a_restart, keeps_weak_signs_and_what_they_have_opened) {
  expect_same_after_restart("several_signs", weak_sign_of(threat::scan),
                            weak_sign_of(threat::tunnel));
  traffic before;
  weak_sign_of(threat::scan)(before);
  weak_sign_of(threat::tunnel)(before);
  for (const bool is_replayed : {false, true}) {
    traffic after;
    restart_from(before, after, is_replayed);
    EXPECT_EQ(incidents_in(after, weak_sign_of(threat::tunnel)).empty(), !is_replayed);
  }
}

TEST(a_restart, keeps_a_role_that_only_a_log_of_dns_shows_also_half_learned) {
  const auto resolved = [](int serial) {
    flow_record record = question("www.example.org");
    record.key.source = host(serial);
    record.dns->response_code = 0;
    return record;
  };
  std::array<traffic, 3> runs;
  runs[0].play(2, 1s, resolved);
  restart_from(runs[0], runs[1]);
  EXPECT_TRUE(runs[1].flows.roles_of(host(2)).empty());
  runs[1].play(1, 1s, resolved);
  restart_from(runs[1], runs[2]);
  EXPECT_EQ(runs[2].flows.roles_of(host(2)).at(0), "resolver");
}

TEST(a_replay, after_a_restart_counts_no_flow_twice) {
  for (const int replayed : {3, 12}) {
    traffic before;
    traffic after;
    before.play(12, 1min, call_out);
    restart_from(before, after, true);
    after.now -= replayed * 1min;
    EXPECT_EQ(after.play(replayed + 7, 1min, call_out), "");
    EXPECT_EQ(after.row[feature::source_hour_flows], replayed + 7);
    EXPECT_EQ(after.play(1, 1min, call_out), "rhythm");
  }
}

TEST(the_past, forgets_the_domains_and_signs_of_an_erased_host_and_an_erased_resolver) {
  for (const int erased : {1, 2}) {
    traffic site;
    flow_record cut = question("cut");
    cut.dns = {.name = "unfinished", .response_code = 0, .uncaptured_bytes = 50};
    site.play(1, 1s, cut);
    weak_sign_of(threat::scan)(site);
    const auto mentions = [&] {
      return std::ranges::count_if(site.flows.past().rows, [&](const past_row& row) {
        return row.host == host(erased).text() || row.peer == host(erased).text();
      });
    };
    EXPECT_EQ(mentions(), 3);
    site.flows.forget({{.host = host(erased)}, [](incident&) { return false; }});
    EXPECT_EQ(mentions(), 0);
  }
}

TEST(the_past, names_no_user_who_is_called_like_a_word_of_its_format) {
  past_facts roles;
  bool is_held = true;
  roles("monitor", is_held);
  const std::string facts =
      roles.text() + " " +
      row_of_sign({.reason = {.kind = threat::scan,
                              .level = severity::low,
                              .summary = "asks for ann",
                              .measurements = {{"slope", missing, -INFINITY}}}})
          .facts;
  for (const char* user : {"monitor", "summary", "scan", "low", "nan", "inf"})
    EXPECT_FALSE(privacy::subject_matcher(user, "", 1).occurs_in(facts)) << user;
  const std::string erased = privacy::subject_matcher("ann", "", 1).redact(facts);
  const sign kept = sign_of_row({.host = "::1", .peer = "::2", .facts = erased}).value_or(sign{});
  EXPECT_EQ(kept.reason.summary, "asks for erased-1");
  EXPECT_EQ(kept.reason.measurements.at(0).threshold, -INFINITY);
}

TEST(the_past, of_format_1_opens_and_its_hosts_are_watched_anew) {
  network_past past{
      .rows = {{"10.0.0.1", "10.0.0.2", "6/22", "last_seen=3600000 usual_sessions=4", 1},
               {"10.0.0.1", "", "",
                "mail_server=3600000 past_hours=30 calm_hours=30 colour=red "
                "source_usual_flows=2.5 source_peak_admin_hosts=7",
                1}}};
  ASSERT_EQ(drop_unreadable(past), 0U);
  traffic site;
  site.flows.restore(past);
  site.play(1, 1s, session(1, 2, 22));
  EXPECT_EQ(site.row[feature::source_is_mail_server], 1);
  EXPECT_EQ(site.row[feature::source_usual_flows], 2.5F);
  EXPECT_EQ(site.row[feature::pair_usual_sessions], 4);
  EXPECT_EQ(site.row[feature::source_watched_hours], 0);
  site.play(1, 1s, session(1, 3, 22));
  EXPECT_EQ(site.row[feature::source_admin_hosts], 1);
  EXPECT_EQ(site.row[feature::source_peak_admin_hosts], 7);
}

TEST(the_past, drops_rows_that_are_damaged_or_of_a_later_format) {
  const auto is_dropped = [](const past_row& row) {
    network_past past{.rows = {row}};
    return drop_unreadable(past) == 1;
  };
  for (const char* facts : {"past_hours", "past_hours=-1", "past_hours=inf", "past_hours=1x",
                            "resolver=99999999999999999", "resolver=1.5", "resolver=1,65536"})
    EXPECT_TRUE(is_dropped({.host = "::1", .facts = facts})) << facts;
  for (const char* service : {"", "6", "256/1", "6/65536", "domain/x", "sign/1"})
    EXPECT_TRUE(is_dropped({.host = "::1", .peer = "::2", .service = service})) << service;
  past_row row = row_of_sign({.flow = {attempt(1, 2, 80).key}});
  EXPECT_FALSE(is_dropped(row));
  row.facts.insert(0, "summary=%4 ");
  EXPECT_TRUE(is_dropped(row));
  EXPECT_TRUE(is_dropped({.host = "erased-1"}));
  EXPECT_TRUE(is_dropped({.host = "::1", .format = 3}));
  EXPECT_FALSE(is_dropped({.host = "::1", .format = 2}));
}

}  // namespace
}  // namespace troupe::detection::played
