#include <sys/wait.h>
#include <troupe/module.hpp>
#include <troupe/simulation.hpp>

#include <csignal>
#include <random>
#include <thread>

#include "runtime/modules/learning/backlog.hpp"
#include "runtime/modules/learning/changes.hpp"
#include "runtime/modules/learning/schema.hpp"
#include "runtime/modules/learning/upkeep.hpp"
#include "tests/runtime/store/store_fixture.hpp"

namespace troupe::learning {
namespace {

workspace workspace_on(const store_section& settings) {
  workspace team{durable_store(settings)};
  team.database.implementation()->modules = {{"learning", migrations()}};
  return team;
}

incoming_finding numbered_finding(const workspace& team, const std::string& project, int number) {
  return *prepare_finding(
      team, {.project = project,
             .rule = fmt::format("rule_{}", number % 3),
             .severity = static_cast<finding_severity>(number % 5),
             .confidence = number % 2 == 0 ? std::optional(0.1 * (number % 10)) : std::nullopt,
             .location = std::to_string(number),
             .example = training_example{"model", std::string("\0\xff", 2)}});
}

std::mt19937 rng_with_printed_seed() {
  const int seed = testing::UnitTest::GetInstance()->random_seed();
  std::cout << "--gtest_random_seed=" << seed << std::endl;
  return std::mt19937(static_cast<unsigned>(seed));
}

// Each step adds a finding with a repeat of the first one, and judges the new one. Each write is
// acknowledged in the pipe, a judgement by the negative number.
[[noreturn]] void write_until_killed(const store_section& settings, int number, int pipe) {
  const workspace team = workspace_on(settings);
  const auto acknowledge = [pipe](const error& problem, int value) {
    if (problem || ::write(pipe, &value, sizeof value) < 0) ::_exit(1);
  };
  for (intake_counts counts;; ++number) {
    const finding_batch batch{
        "p", {numbered_finding(team, "p", 0), numbered_finding(team, "p", number)}};
    acknowledge(store_batch(team, batch, counts), number);
    const std::int64_t id =
        whole_number(team.database.query("SELECT max(id) FROM learning_findings")->at(0).at(0));
    acknowledge(store_feedback(team, {id, std::to_string(number)}), -number);
  }
}

// The signal comes at a random point of the next two writes or so.
void kill_a_writer(const store_section& settings, int first, double fraction,
                   std::vector<int>& acknowledged) {
  std::array<int, 2> ends{};
  ASSERT_EQ(::pipe(ends.data()), 0);
  const pid_t child = ::fork();
  ASSERT_GE(child, 0);
  ::close(ends[child == 0 ? 0 : 1]);
  if (child == 0) write_until_killed(settings, first, ends[1]);
  time_point start;
  for (int value = 0; ::read(ends[0], &value, sizeof value) > 0; acknowledged.push_back(value)) {
    const time_point now = std::chrono::steady_clock::now();
    if (value == first) start = now;
    if (value != -first) continue;
    while (std::chrono::steady_clock::now() < now + (now - start) * 2 * fraction)
      std::this_thread::yield();
    ::kill(child, SIGKILL);
  }
  ::close(ends[0]);
  int status = 0;
  ::waitpid(child, &status, 0);
  EXPECT_EQ(WTERMSIG(status), SIGKILL);
}

class stored_findings : public store::any_store {
 protected:
  void add_findings(const std::string& project, int count) {
    finding_batch batch{project};
    for (int number = 0; number < count; ++number)
      batch.findings.push_back(numbered_finding(team, project, number));
    ASSERT_EQ(store_batch(team, batch, counts).text, "");
  }
  [[nodiscard]] std::int64_t rows_in(const std::string& table) const {
    return whole_number(
        team.database.query(fmt::format("SELECT count(*) FROM learning_{}", table))->at(0).at(0));
  }
  [[nodiscard]] errc code_of(const std::string& statement) const {
    return team.database.transaction([&](sql_connection& each) { each.execute(statement); }).code;
  }
  [[nodiscard]] std::string figures_of(const std::string& project) const {
    views reader(team);
    std::string text = *reader.document(document_kind::precision, project, true);
    text += *reader.document(document_kind::insights, project, true);
    const finding_page page = *reader.page({.project = project, .limit = 100});
    for (const shown_finding& shown : page.findings) {
      text += fmt::format("\n{} {}", shown.row.fingerprint, shown.confidence);
    }
    return text;
  }

  workspace team = workspace_on(settings);
  intake_counts counts;
};

TEST_P(stored_findings, rows_need_their_parent_and_go_with_it) {
  add_findings("p", 3);
  EXPECT_EQ(code_of("INSERT INTO learning_feedback VALUES (9, 'u', 'right', '', '', '', 1)"),
            errc::bad_input);
  EXPECT_EQ(code_of("UPDATE learning_findings SET project = 'absent'"), errc::bad_input);
  EXPECT_EQ(store_feedback(team, {1, "u"}).text, "");
  EXPECT_EQ(store_feedback(team, {3, "u"}).text, "");
  EXPECT_EQ(delete_findings(team, {}, 3, "u").text, "");
  EXPECT_EQ(rows_in("feedback"), 1);
  EXPECT_EQ(rows_in("examples"), 2);
  add_findings("p", 3);
  EXPECT_EQ(store_feedback(team, {3, "u"}), no_such_finding()) << "an id is never used again";
  EXPECT_EQ(*recompute_project(team, "p"), 0U);
  EXPECT_EQ(delete_findings(team, "p", 0, "u").text, "");
  EXPECT_EQ(rows_in("findings") + rows_in("feedback") + rows_in("examples") + rows_in("tallies"),
            0);
}

TEST_P(stored_findings, new_names_are_the_same_in_both_forms_of_unicode) {
  const finding_batch batch{"p",
                            {*prepare_finding(team, {.project = "p", .rule = "cafe\u0301"}),
                             *prepare_finding(team, {.project = "p", .rule = "caf\u00e9"})}};
  ASSERT_EQ(store_batch(team, batch, counts).text, "");
  EXPECT_EQ(std::pair(counts.added, counts.repeats), std::pair(1UL, 1UL));
}

TEST_P(stored_findings, names_that_are_stored_with_separate_accents_keep_their_findings_and_rules) {
  const std::string name = "cafe\u0301";
  finding_batch earlier{"p"};
  for (const finding& item : {finding{.rule = name}, finding{.rule = "r", .source = name}}) {
    incoming_finding& next = earlier.findings.emplace_back(
        incoming_finding{.project = "p", .fingerprint = fingerprint(item), .item = item});
    next.item.repeat_key = next.fingerprint.substr(repeat_key_digits);  // It is stored as it is.
  }
  ASSERT_EQ(store_batch(team, earlier, counts).text, "");
  const finding_batch later{
      "p",
      {*prepare_finding(team, {.project = "p", .rule = name}),
       *prepare_finding(team, {.project = "p", .rule = "r", .source = name}),
       *prepare_finding(team, {.project = "p", .rule = name, .source = "10.0.0.1"})}};
  ASSERT_EQ(store_batch(team, later, counts).text, "");
  EXPECT_EQ(std::pair(counts.added, counts.repeats), std::pair(3UL, 2UL));
  EXPECT_EQ(team.database.query("SELECT DISTINCT rule FROM learning_findings")->size(), 2U);
}

TEST_P(stored_findings, feedback_in_any_order_and_from_many_connections_gives_the_same_figures) {
  std::mt19937 rng = rng_with_printed_seed();
  add_findings("ordered", 12);
  add_findings("shuffled", 12);
  const std::int64_t now_ms = team.projects()->at(0).now_ms;
  std::vector<finding_feedback> all(120);
  const auto below = [&](int bound) { return std::uniform_int_distribution(0, bound - 1)(rng); };
  for (finding_feedback& entry : all) {
    entry = {.finding_id = 1 + below(10),
             .user = std::to_string(below(4)),
             .verdict = static_cast<feedback_verdict>(below(4)),
             .time_ms = now_ms - ms_per_day * (1 + 20 * below(5))};
    ASSERT_EQ(store_feedback(team, entry).text, "");
    entry.finding_id += 12;
  }
  std::ranges::shuffle(all, rng);
  std::vector<std::jthread> writers;
  const auto write_part = [&](std::size_t offset) {
    const workspace own = workspace_on(settings);
    for (const finding_feedback& entry : std::span(all).subspan(offset, 30)) {
      EXPECT_EQ(store_feedback(own, entry).text, "");
    }
  };
  for (std::size_t offset = 0; offset < all.size(); offset += 30)
    writers.emplace_back(write_part, offset);
  EXPECT_EQ(*recompute_project(team, "shuffled"), 0U) << "a reader sees no half of a change";
  EXPECT_EQ(code_of("DELETE FROM learning_tallies WHERE project = 'shuffled' AND scope = 3"),
            errc::none);
  EXPECT_GT(*recompute_project(team, "shuffled"), 0U) << "it mends them beside the writers";
  writers.clear();
  EXPECT_EQ(*recompute_project(team, "shuffled"), 0U);
  EXPECT_EQ(figures_of("ordered"), figures_of("shuffled"));
}

TEST_P(stored_findings, guests_have_a_quota_of_their_own_which_a_deletion_frees) {
  team.settings.max_guest_projects = 2;
  team.settings.max_guest_findings = 3;
  const auto is_kept = [&](const char* project, int number) {
    finding_batch batch{project, {numbered_finding(team, project, number)}};
    batch.findings[0].is_from_guest = true;
    intake_counts outcome;
    return !store_batch(team, batch, outcome) && outcome.dropped == 0;
  };
  EXPECT_TRUE(is_kept("a", 1) && is_kept("b", 1));
  EXPECT_FALSE(is_kept("c", 1));
  EXPECT_EQ(rows_in("projects"), 2);
  EXPECT_TRUE(is_kept("a", 2));
  EXPECT_FALSE(is_kept("a", 3));
  EXPECT_TRUE(is_kept("a", 2)) << "a repeat";
  add_findings("c", 5);
  EXPECT_EQ(counts.added, 5U);
  EXPECT_EQ(delete_findings(team, "b", 0, "u").text, "");
  EXPECT_TRUE(is_kept("d", 1));
}

TEST_P(stored_findings, a_verdict_is_audited_if_it_replaces_or_contradicts_that_of_another_person) {
  add_findings("p", 1);
  const auto wrong = feedback_verdict::wrong;
  for (const error& problem :
       {store_feedback(team, {1, "ann", wrong}, "root"), store_feedback(team, {1, "ann"}),
        store_feedback(team, {1, "ben"}), store_feedback(team, {1, "ben", wrong}),
        store_feedback(team, {1, "ben", wrong}), store_feedback(team, {1, "ann", wrong}, "ben")})
    EXPECT_EQ(problem.text, "");
  EXPECT_TRUE(*remove_feedback(team, 1, "ann", "root") && *remove_feedback(team, 1, "ben"));
  EXPECT_EQ(*team.database.query("SELECT user_name, action, detail FROM troupe_audit WHERE action "
                                 "LIKE 'feedback%' ORDER BY sequence"),
            (store::sql_rows{{"ben", "feedback contradict", "p: 1: wrong against right of ann"},
                             {"ben", "feedback replace", "p: 1: wrong in place of right of ann"},
                             {"root", "feedback replace", "p: 1: undo of wrong of ann"}}));
}

// This process opens the store only at the end, because no connection may cross a fork.
TEST_P(stored_findings, a_kill_leaves_no_lost_or_half_write) {
  const char* variable = secure_getenv("TROUPE_KILLS");
  const int kills = variable == nullptr ? 20 : std::stoi(variable);
  std::mt19937 rng = rng_with_printed_seed();
  std::vector<int> acknowledged;
  for (int round = 1; round <= kills; ++round) {
    kill_a_writer(settings, round * 100'000, std::uniform_real_distribution()(rng), acknowledged);
  }
  ASSERT_EQ(code_of("SELECT 1"), errc::none);  // It waits for the last commit.
  const result<store::sql_rows> stored = team.database.query(
      "SELECT location FROM learning_findings UNION SELECT '-' || person FROM learning_feedback");
  std::set<std::int64_t> lost(acknowledged.begin(), acknowledged.end());
  for (const auto& cells : *stored) lost.erase(whole_number(cells[0]));
  EXPECT_EQ(lost.size(), 0U);
  const std::int64_t findings = rows_in("findings");
  EXPECT_GT(findings, kills);
  EXPECT_EQ(rows_in("examples"), findings);
  EXPECT_EQ(team.projects()->at(0).findings, findings);
  EXPECT_EQ(views(team).details(1)->shown.row.record.item.count, findings - 1);
  EXPECT_EQ(*recompute_project(team, "p"), 0U);
}

INSTANTIATE_TEST_SUITE_P(engines, stored_findings, testing::Values("sqlite", "postgresql"));

TEST(finding_backlog, a_batch_whose_commit_was_not_confirmed_counts_once) {
  const test::temporary_folder folder;
  workspace team = workspace_on({.file = folder / "store"});
  team.settings.max_backlog = 2;
  ASSERT_FALSE(team.database.implementation()->prepare_module_tables());
  backlog waiting(team, 1);
  for (const int number : {1, 2, 2}) EXPECT_FALSE(waiting.add(numbered_finding(team, "p", number)));
  EXPECT_EQ(waiting.add(numbered_finding(team, "p", 3)).code, errc::overloaded);
  team.database.implementation()->simulated.use = [](const std::function<void()>& use) {
    use();
    return error{errc::unavailable, "the response was lost"};
  };
  intake_counts counts;
  EXPECT_EQ(waiting.flush(counts).code, errc::unavailable);
  EXPECT_EQ(waiting.size(), 2U);
  team.database.implementation()->simulated.use = {};
  EXPECT_EQ(waiting.flush(counts).text, "");
  EXPECT_EQ(waiting.size(), 0U);
  EXPECT_EQ(team.database.query("SELECT sum(count) FROM learning_findings")->at(0).at(0), "3");
}

TEST(finding_backlog, guests_leave_a_quarter_of_it_to_others) {
  workspace team = workspace_on({.file = ":memory:"});
  team.settings.max_backlog = 4;
  backlog waiting(team, 1);
  for (int number = 1; number <= 4; ++number) {
    incoming_finding next = numbered_finding(team, "p", number);
    next.is_from_guest = true;
    EXPECT_EQ(waiting.add(next).code, number < 4 ? errc::none : errc::overloaded);
  }
  EXPECT_FALSE(waiting.add(numbered_finding(team, "p", 4)));
}

TEST(findings_of_a_program, are_kept_only_once_that_is_enabled_and_outlive_the_node) {
  const test::temporary_folder folder;
  options settings;
  settings.store.file = folder / "store";
  settings.store.timeout = std::chrono::seconds(60);
  const std::vector modules{troupe::learning_module(), troupe::jobs_module(),
                            troupe::store_module()};
  for (const bool is_enabled : {false, true}) {
    settings.of<learning_settings>().enabled = is_enabled;
    troupe::node earlier(settings, modules);
    EXPECT_FALSE(earlier.find_module<learning_handle>().report({.rule = "late"}));
  }
  troupe::node running(settings, modules);
  auto& handle = running.find_module<learning_handle>();
  EXPECT_EQ(handle.report({.rule = " "}).code, errc::bad_input);
  EXPECT_EQ(handle.report({.rule = "late", .confidence = NAN}).code, errc::bad_input);
  EXPECT_FALSE(handle.report({.rule = "late"}));
  EXPECT_FALSE(handle.flush());
  EXPECT_EQ(handle.queue("default", 5)->at(0).content.count, 2);
  EXPECT_FALSE(handle.give_feedback({1, "u"}));
  EXPECT_TRUE(handle.queue("default", 5)->empty());
  EXPECT_FALSE(handle.retract_feedback(1, "u"));
  EXPECT_EQ(handle.queue("default", 5)->size(), 1U);
}

TEST(findings_of_a_program, wait_in_a_stop_for_a_store_that_returns_within_the_drain_time) {
  using namespace std::chrono_literals;
  simulation_options options;
  options.settings.of<learning_settings>().enabled = true;
  simulation world(options);
  world.node("n1", {troupe::learning_module(), troupe::jobs_module(), troupe::store_module()});
  world.inject("store_stall", "from: 13s, lasts: 20s");
  world.inject("node_crash", "how: stop, target: 'n1/*', from: 15s, down: 30s");
  const auto handle = [&]() -> learning_handle& {
    return world.find_module<learning_handle>("n1");
  };
  world.at(14s, [&] { EXPECT_FALSE(handle().report({.rule = "late"})); });
  world.at(90s, [&] { EXPECT_EQ(handle().queue("default", 5)->size(), 1U); });
  const simulation_report report = world.run(91s);
  EXPECT_TRUE(report.passed()) << report;
}

}  // namespace
}  // namespace troupe::learning
