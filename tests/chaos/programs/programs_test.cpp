#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <regex>

#include "chaos/programs/drawn_actors.hpp"
#include "chaos/programs/drawn_families.hpp"
#include "chaos/programs/effect_book.hpp"
#include "chaos/programs/findings.hpp"
#include "chaos/programs/generator.hpp"
#include "chaos/programs/program_run.hpp"
#include "tests/support/paths.hpp"

namespace troupe::chaos::programs {
namespace {

std::set<std::string> all_drawn_features() {
  std::set<std::string> features;
  for (std::uint64_t seed = 1; seed <= 5000; ++seed)
    features.merge(features_of(draw_program(seed)));
  for (const std::uint64_t first :
       {first_with_families, first_with_commit_options, first_with_idempotence, first_with_ledgers,
        first_with_large_requests}) {
    for (std::uint64_t seed = first; seed < first + 100; ++seed)
      features.merge(features_of(draw_program(seed)));
  }
  return features;
}

using struct_members =
    std::map<std::string, std::map<std::string, std::string>>;  // types, by struct and name

struct_members members_in(const std::vector<std::string>& headers) {
  const std::regex beginning(R"(^struct (\w+) \{)");
  const std::regex member(R"(^  (?:std::optional<)?([\w:]+)[^=/]*? (\w+)( =|\{|;))");
  struct_members found;
  for (const std::string& header : headers) {
    std::ifstream file(std::filesystem::path(source_path()) / header);
    std::string owner;
    std::smatch match;
    for (std::string line; std::getline(file, line);) {
      if (std::regex_search(line, match, beginning)) owner = match[1];
      if (line == "};") owner.clear();
      if (!owner.empty() && std::regex_search(line, match, member))
        found[owner][match[2]] = match[1];
    }
  }
  return found;
}

/// Takes each option that it meets out of `covered`, and returns those that were not in it.
std::set<std::string> uncovered_options(const struct_members& structs, const std::string& owner,
                                        const std::string& prefix, std::set<std::string>& covered) {
  std::set<std::string> uncovered;
  for (const auto& [name, type] : structs.at(owner)) {
    const std::string path = prefix + name;
    if (covered.erase(path) > 0) continue;
    uncovered.merge(structs.contains(type) ? uncovered_options(structs, type, path + ".", covered)
                                           : std::set{path});
  }
  return uncovered;
}

TEST(drawn_programs, have_each_option_unless_a_reason_is_recorded) {
  std::set<std::string> covered = all_drawn_features();
  std::erase_if(covered,
                [](const std::string& word) { return word.find('.') == std::string::npos; });
  std::ifstream reasons(std::filesystem::path(source_path()) /
                        "tests/chaos/programs/undrawn_options.txt");
  for (std::string name, reason; reasons >> name && std::getline(reasons, reason);) {
    if (name == "#") continue;
    EXPECT_TRUE(reason.ends_with('.')) << name << " needs a reason";
    EXPECT_TRUE(covered.insert(name).second) << name << " is drawn";
  }
  const struct_members structs =
      members_in({"chaos/programs/option_table.hpp", "runtime/include/troupe/service_options.hpp",
                  "runtime/include/troupe/keyed.hpp", "runtime/include/troupe/cluster.hpp",
                  "runtime/include/troupe/topic.hpp", "runtime/include/troupe/pipeline.hpp"});
  EXPECT_EQ(uncovered_options(structs, "all_options", "", covered), std::set<std::string>())
      << "draw them in chaos/programs/option_table.cpp, or give the reason in undrawn_options.txt";
  EXPECT_EQ(covered, std::set<std::string>()) << "the headers have no such options";
}

TEST(drawn_programs, have_each_kind_of_service_route_and_trouble) {
  const std::set<std::string> features = all_drawn_features();
  const auto expect_all = [&](const auto& names, const std::string& prefix) {
    for (const char* name : names) EXPECT_TRUE(features.contains(prefix + name)) << name;
  };
  expect_all(service_kind_names, "");
  expect_all(route_names, "");
  expect_all(trouble_kind_names, "");
  expect_all(release_change_names, "deploy:");
  expect_all(action_names, "actors:");
  expect_all(std::array{"caf"}, "actors:");
  expect_all(life_action_names, "families:");
  expect_all(failure_action_names, "families:");
  expect_all(std::array{"hooks"}, "families:");
  expect_all(ledger_action_names, "ledgers:");
  expect_all(std::array{"hook", "local", "keyed", "stored"}, "ledgers:");
  expect_all(
      std::array{"plain", "remote", "singleton", "local", "keyed", "stored", "saved", "unsaved"},
      "actors:");
  expect_all(std::array{"await_cycle", "send_cycle", "erase"}, "");
}

TEST(drawn_programs, give_the_same_run_for_a_seed) {
  for (std::uint64_t seed = 1; seed <= 4; ++seed) {
    const simulation_report first = play_program(draw_program(seed));
    EXPECT_GT(first.requests, 0U);
    EXPECT_EQ(play_program(draw_program(seed)).hash, first.hash) << "seed " << seed;
  }
}

TEST(drawn_programs, wait_for_the_local_timers_of_a_member_whose_clock_is_ahead) {
  EXPECT_EQ(play_program(draw_program(424'733)).violations, std::vector<std::string>());
}

TEST(drawn_programs, shrink_to_what_their_failure_needs) {
  const auto has_timer = [](const program& tried) { return features_of(tried).contains("timer"); };
  std::uint64_t seed = 1;
  while (!has_timer(draw_program(seed)) || draw_program(seed).used_operations().size() < 7) ++seed;
  const program smallest = shrink_program(draw_program(seed), has_timer);
  EXPECT_TRUE(has_timer(smallest) && smallest.troubles.empty() && smallest.nodes == 1)
      << describe(smallest);
  EXPECT_LE(smallest.used_operations().size(), 4U) << describe(smallest);
}

TEST(drawn_programs, have_a_known_failure_only_with_its_rule_text_and_features) {
  const program played{.services = {{service_kind::stored}}, .operations = {{}}, .loads = {{}}};
  simulation_report report;
  report.violations = {"progress: sends are stuck"};
  const auto name_by = [&](const char* line) {
    return findings_of(played, report, read_known_failures(line, "programs")).at(0).known_name;
  };
  EXPECT_EQ(name_by("programs x progress \"sends\" keyed|stored call seed=3"), "x");
  EXPECT_EQ(name_by("programs x recovery \"sends\" stored"), "");
  EXPECT_EQ(name_by("programs x progress \"timers\" stored"), "");
  EXPECT_EQ(name_by("programs x progress \"sends\" stored burst"), "");
}

TEST(drawn_programs, still_show_each_known_failure_at_its_seed) {
  for (const known_failure& line : known_failures("programs")) {
    ASSERT_TRUE(!line.faults.empty() && line.faults.back().starts_with("seed="))
        << line.scenario_name;
    const std::uint64_t seed = std::stoull(line.faults.back().substr(5));
    const auto shows_it = [&line](const program& played) {
      return std::ranges::count(findings_of(played, play_program(played), {line}),
                                line.scenario_name, &program_finding::known_name) > 0;
    };
    EXPECT_TRUE(shows_it(draw_program_without_actors(seed)) || shows_it(draw_program(seed)))
        << line.scenario_name << " " << line.faults.back()
        << ": delete its line in chaos/known_failures.txt, or name another seed";
  }
}

class the_rules_of_actors : public testing::Test {
 protected:
  void handle(std::size_t id) {
    book_.begin(id, "a");
    book_.finish(id, "a");
  }

  std::string broken_;
  actor_book book_{
      {}, {.service = {service_kind::local}}, [this](const std::string& text) { broken_ = text; }};
  const std::size_t first_ = book_.issue({.sender = "s", .step = action::refuse});
  const std::size_t second_ = book_.issue({.sender = "s", .step = action::erase});
  const std::size_t notice_ =
      book_.issue({.via = actor_message::kind::notice, .sender = "s", .cause = second_});
};

TEST_F(the_rules_of_actors, find_a_loss_that_is_not_counted) {
  for (const std::size_t id : {first_, second_, notice_}) handle(id);
  book_.settle(1);
  EXPECT_EQ(broken_, "");
  book_.settle(0);
  EXPECT_EQ(broken_, "conservation: 1 to 1 messages were lost, and 0 counted");
}

TEST_F(the_rules_of_actors, find_a_message_that_passes_another) {
  for (const std::size_t id : {second_, first_}) handle(id);
  EXPECT_EQ(broken_, "order: at a, send 1 (erase) of s has passed send 0 (refuse) of s");
}

TEST_F(the_rules_of_actors, find_an_early_notice) {
  handle(notice_);
  EXPECT_TRUE(broken_.starts_with("watch: notice 2")) << broken_;
}

TEST_F(the_rules_of_actors, find_a_second_notice) {
  for (const std::size_t id : {second_, notice_, notice_}) handle(id);
  EXPECT_EQ(broken_, "conservation: notice 2 (nothing) of s has run twice");
}

TEST_F(the_rules_of_actors, find_a_missing_notice) {
  for (const std::size_t id : {first_, second_}) handle(id);
  book_.settle(2);
  EXPECT_EQ(broken_, "conservation: notice 2 (nothing) of s was not handled. ");
}

TEST(drawn_programs, compare_the_losses_of_their_actors_with_the_metric) {
  const actor_plan plan{.service = {service_kind::local}, .actions = {action::refuse}};
  troupe::simulation world;
  drawn_actors actors(world, {}, plan);
  const cluster_simulation cluster(world, 1, std::bind_front(&drawn_actors::install, &actors));
  const auto refuse = [](const int&) -> result<int> { return error{errc::bad_input, "no"}; };
  world.node("n1").add_function("stranger", refuse).send(1);
  world.require("the rules are checked", [&] {
    actors.settle();
    return true;
  });
  EXPECT_EQ(world.run(std::chrono::seconds(3)).violations,
            std::vector<std::string>{"conservation: 8 to 8 messages were lost, and 9 counted"});
}

class the_rule_of_lifetimes : public testing::Test {
 protected:
  std::string broken_;
  life_book book_{[this](const std::string& text) { broken_ = text; }};
  const life_book::object_id parent_ = book_.construct(book_.add(std::nullopt));
  const life_book::object_id child_ = book_.construct(book_.add(parent_));
};

TEST_F(the_rule_of_lifetimes, finds_a_leaked_actor) {
  book_.destroy(child_);
  book_.settle();
  EXPECT_EQ(broken_, "lifetime: actor 0 has leaked");
}

TEST_F(the_rule_of_lifetimes, finds_a_revived_actor) {
  book_.destroy(child_);
  book_.report_end(child_.actor);
  std::ignore = book_.construct(child_.actor);
  EXPECT_EQ(broken_, "lifetime: actor 1 was revived");
}

TEST_F(the_rule_of_lifetimes, finds_a_child_that_outlives_its_parent) {
  book_.destroy(parent_);
  EXPECT_EQ(broken_, "lifetime: actor 0 was destroyed before its children");
}

TEST(drawn_programs, keep_the_rules_with_all_that_families_do) {
  for (std::uint64_t seed = 0; seed < 12; ++seed) {
    family_plan plan{.on_failure = seed % 3, .has_hooks = seed % 2 == 0};
    for (std::size_t index = 0; index < life_action_names.size(); ++index)
      plan.actions.push_back(static_cast<life_action>(index));
    const program played{.seed = seed, .families = plan};
    EXPECT_EQ(play_program(played).violations, std::vector<std::string>()) << describe(played);
  }
}

class the_rules_of_ledgers : public testing::Test {
 protected:
  std::string broken_;
  effect_book book_{{.keeps_state = true, .keeps_sends = true, .applies_once = true},
                    [this](const std::string& text) { broken_ = text; }};
  const std::size_t request_ = book_.issue("a");
};

TEST_F(the_rules_of_ledgers, find_an_effect_of_a_failed_run) {
  const std::size_t failed = book_.begin_run(request_);
  const std::size_t repeated = book_.begin_run(request_);
  book_.succeed(repeated);
  book_.witness(repeated);
  EXPECT_EQ(broken_, "");
  book_.witness(failed);
  EXPECT_EQ(broken_, "effects: request 0 of a has had an effect without a success");
}

TEST_F(the_rules_of_ledgers, find_an_effect_without_its_commit) {
  const std::size_t run = book_.begin_run(request_);
  book_.succeed(run);
  book_.witness(run);
  book_.settle("a", {});
  EXPECT_EQ(broken_, "effects: request 0 of a has had an effect, and is not in the state");
}

TEST_F(the_rules_of_ledgers, find_a_lost_watch) {
  const std::size_t notice = book_.issue_notice(request_);
  book_.confirm(request_);
  book_.end_worker(notice);
  book_.settle("a", {request_});
  EXPECT_EQ(broken_, "watch: request 0 of a has lost its termination message");
}

TEST_F(the_rules_of_ledgers, find_a_termination_message_before_the_last_send) {
  const std::size_t notice = book_.issue_notice(request_);
  const std::size_t last = book_.issue_result(notice);
  book_.confirm(request_);
  book_.settle("a", {request_, notice, last});
  EXPECT_EQ(broken_, "watch: request 0 of a has got its termination message before the last send");
}

TEST_F(the_rules_of_ledgers, find_a_request_that_was_applied_twice) {
  book_.settle("a", {request_, request_});
  EXPECT_EQ(broken_, "conservation: request 0 of a is in the state twice");
}

TEST(drawn_programs, keep_the_rules_with_all_that_ledgers_do) {
  using enum service_kind;
  for (std::uint64_t seed = 0; seed < 6; ++seed) {
    ledger_plan plan{.service = {std::array{local, keyed, stored}.at(seed % 3)},
                     .has_hooks = seed % 2 == 0};
    for (std::size_t index = 0; index < ledger_action_names.size(); ++index)
      plan.actions.push_back(static_cast<ledger_action>(index));
    const program played{.seed = seed, .nodes = 2, .ledgers = plan};
    EXPECT_EQ(play_program(played).violations, std::vector<std::string>()) << describe(played);
  }
}

// Each key has a caller before the trouble, and no handler sleeps. See `items_wait_out_of_turn` in the known failures.
program draw_with_called_keys(std::uint64_t seed) {
  program drawn = draw_program_without_actors(seed);
  for (operation& each : drawn.operations) each.sleep = {};
  for (load_plan& each : drawn.loads) each.keys = 4;
  return drawn;
}

struct past_failure {
  const char* name;
  std::uint64_t seed;
  program (*draw)(std::uint64_t) = draw_program_without_actors;

  friend std::ostream& operator<<(std::ostream& out, const past_failure& shown) {
    return out << shown.name << '_' << shown.seed;
  }
};

class a_program_that_once_failed : public testing::TestWithParam<past_failure> {};

TEST_P(a_program_that_once_failed, keeps_all_rules) {
  const program played = GetParam().draw(GetParam().seed);
  EXPECT_EQ(play_program(played).violations, std::vector<std::string>()) << describe(played);
}

constexpr auto past_failures = std::to_array<past_failure>({
    {"ejection_costs_calls", 10578},
    {"backlog_hides_starved_load", 211360, draw_program},
    {"sends_hold_keys_of_callers", 220335, draw_program},
    {"events_hide_failing_calls", 231919, draw_program},
    {"overload_spends_retries", 233262, draw_program},
    {"lost_timers_count_for_actors", 253423, draw_program},
    {"callers_take_slots_of_sends", 255385, draw_program},
    {"success_opens_breaker", 270593, draw_program},
    {"queue_of_key_starves_outbox", 272470, draw_program},
    {"full_outbox_hides_from_health", 273220, draw_program},
    {"first_save_follows_read", 291135, draw_program},
    {"failover_refuses_an_exception", 403342, draw_program},
    {"failover_counts_anew", 410389, draw_program},
    {"declined_call_counts_as_begun", 412091, draw_program},
    {"sends_share_an_id", 412128, draw_program},
    {"burst_passes_gate", 72477, draw_program},
    {"probes_cost_calls", 70850},
    {"waves_open_gate", 71963},
    {"ejection_costs_calls", 43006},
    {"ejection_costs_calls", 70033},
    {"overload_slows_awaiting_key", 70982},
    {"fatal_items_multiply", 71209},
    {"bad_node_spends_retries", 70048},
    {"pause_opens_gate", 61009},
    {"own_item_ends_worker", 61284},
    {"overload_counts_as_slow", 40742},
    {"backlog_hides_failures", 43020},
    {"admission_shares_late", 43618},
    {"cancellations_open_gate", 10057},
    {"own_calls_pass_gate", 30310},
    {"sends_hold_key", 40231},
    {"items_hold_key", 41086, draw_with_called_keys},
    {"caller_fills_bulkhead", 40801},
    {"events_open_breaker", 43546},
    {"events_open_breaker", 43809},
    {"caller_fills_admission", 44560},
    {"slots_deadlock", 1413},
    {"probes_deadlock", 465},
    {"validator_blocks_outbox", 10},
    {"validator_blocks_outbox", 1793},
    {"refused_timer_stays", 732},
    {"rollback_strands_work", 161},
    {"topic_deadlock", 959},
    {"outboxes_deadlock", 783},
    {"deploy_loses_sends", 646},
    {"passing_fault_parks_items", 2239},
    {"error_runs_on_every_node", 134},
    {"exceptions_multiply_runs", 180},
    {"store_only_grows", 837},
    {"series_only_grow", 212},
    {"exception_stops_service", 665},
    {"items_open_breaker", 834},
    {"sends_open_breaker", 1190},
    {"bad_node_keeps_calls", 11},
    {"sick_worker_keeps_calls", 512},
    {"overload_is_unfair", 185},
    {"overload_is_not_shed", 1143},
    {"health_hides_stuck_work", 1678},
    {"health_hides_failures", 610},
    {"hidden_queue", 10414},
    {"hidden_queue", 10592},
    {"hidden_queue", 11030},
    {"bad_node_beside_noise", 10852},
});
INSTANTIATE_TEST_SUITE_P(seeds, a_program_that_once_failed, testing::ValuesIn(past_failures),
                         testing::PrintToStringParamName());

}  // namespace
}  // namespace troupe::chaos::programs
