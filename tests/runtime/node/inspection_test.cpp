// What an operator sees of a running node: its workers, its longest mailboxes, its warnings and the texts of failures.

#include <gtest/gtest.h>

#include <troupe/actors.hpp>
#include <troupe/module.hpp>
#include <troupe/span_feed.hpp>
#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>
#include <semaphore>

#include "messages/failure_text.hpp"
#include "runtime/http/tokens.hpp"
#include "runtime/node/mailbox_ranking.hpp"
#include "runtime/shared/failure_spans.hpp"
#include "runtime/telemetry/memory_log.hpp"
#include "runtime/telemetry/recent_warnings.hpp"
#include "tests/runtime/http/raw_client.hpp"
#include "tests/support/bare_function.hpp"
#include "tests/support/contains.hpp"
#include "tests/support/token_file.hpp"

namespace troupe::inspection_tests {
namespace {

using namespace std::chrono_literals;
using nlohmann::json;
using telemetry::recent_warnings;
using texts = std::vector<std::string>;

TEST(a_ranking, keeps_the_longest_mailboxes_and_the_first_of_equal_ones_but_counts_all) {
  detail::mailbox_ranking ranking(3);
  const std::vector<std::uint64_t> lengths{2, 0, 5, 2, 1, 2, 7};
  texts described;
  for (std::size_t index = 0; index < lengths.size(); ++index) {
    ranking.offer(lengths[index], [&] {
      return detail::ranked_mailbox{"key", described.emplace_back(std::to_string(index))};
    });
  }
  texts longest;
  for (const detail::ranked_mailbox& each : ranking.longest())
    longest.push_back(concat({each.path, ":", std::to_string(each.length)}));
  EXPECT_EQ(longest, (texts{"6:7", "2:5", "0:2"}));
  EXPECT_EQ(described, (texts{"0", "2", "3", "6"}));
  EXPECT_EQ(std::pair(ranking.nonempty(), ranking.messages()), std::pair(6UL, 19UL));
}

class kept_warnings : public testing::Test {
 protected:
  std::shared_ptr<telemetry::memory_log> file_ = std::make_shared<telemetry::memory_log>();
  std::shared_ptr<recent_warnings> kept_ = std::make_shared<recent_warnings>(
      logger(file_), [] { return std::chrono::system_clock::time_point(); });
  logger log_{kept_};
};

TEST_F(kept_warnings, are_the_warnings_and_errors_while_the_log_gets_all_lines) {
  log_.info("started");
  log_.warn("slow", {{"service", "tea"}});
  log_.error("broken");
  EXPECT_EQ(file_->lines(), (texts{"info started", "warn slow service=tea", "error broken"}));
  const std::vector<recent_warnings::line> lines = kept_->lines();
  ASSERT_EQ(lines.size(), 2U);
  EXPECT_EQ(lines[0]->event, "broken");
  EXPECT_EQ(lines[1]->fields.at(0).second, "tea");
  kept_->remove(*lines[0]);
  kept_->remove(*lines[0]);
  EXPECT_EQ(kept_->lines(), std::vector{lines[1]});
}

TEST_F(kept_warnings, of_a_flood_displace_only_their_own_kind) {
  log_.error("cause");
  for (std::size_t count = 0; count < 2 * recent_warnings::max_lines; ++count) log_.warn("flood");
  const std::vector<recent_warnings::line> lines = kept_->lines();
  ASSERT_EQ(lines.size(), recent_warnings::max_lines);
  EXPECT_EQ(lines.back()->event, "cause");
  EXPECT_EQ(lines.front()->number, kept_->total());
  EXPECT_EQ(kept_->total(), 1 + 2 * recent_warnings::max_lines);
}

TEST_F(kept_warnings, of_different_events_lose_the_oldest) {
  for (std::size_t index = 0; index <= recent_warnings::max_lines; ++index)
    log_.warn(std::to_string(1000 - index));
  EXPECT_EQ(kept_->lines().size(), recent_warnings::max_lines);
  EXPECT_EQ(kept_->lines().back()->event, "999");
}

TEST_F(kept_warnings, are_cut_at_their_limit) {
  log_.warn("e", {{"k", std::string(recent_warnings::max_line_bytes, 'x')}, {"late", "1"}});
  const recent_warnings::line line = kept_->lines().at(0);
  ASSERT_EQ(line->fields.size(), 1U);
  EXPECT_EQ(line->fields[0].second.size(), recent_warnings::max_line_bytes - 2);
}

std::string kept_failure(const std::string& text) {
  tracing::span failed;
  tracing::add_event(failed, tracing::make_failure_event(text));
  return std::string(tracing::failure_text_of(failed));
}

TEST(the_text_of_a_failure, keeps_its_lines_and_both_ends_but_no_control_character) {
  EXPECT_EQ(kept_failure("a\n\x1b[2Jb\xff"), "a\n\\x1b[2Jb\\xff");
  const std::string longest(tracing::max_failure_bytes, 'x');
  EXPECT_EQ(kept_failure(longest), longest);
  std::string umlauts = "first";
  while (umlauts.size() < tracing::max_failure_bytes) umlauts += "\u00e4";
  const std::string cut = kept_failure(umlauts + "last");
  EXPECT_LE(cut.size(), tracing::max_failure_bytes);
  EXPECT_TRUE(cut.starts_with("first") && cut.ends_with("last"));
  EXPECT_TRUE(contains(cut, "\u00e4 [...] \u00e4"));
}

struct note {};
struct block {
  std::counting_semaphore<>* has_begun;
};

struct sleeper {
  using requests = one_of<note, block, std::string>;

  int operator()(const note& /*message*/) const { return 0; }
  task<int> operator()(const block& message, call_context& context) const {
    message.has_begun->release();
    co_await context.sleep(1h);
    co_return 0;
  }
  int operator()(const std::string& reason) const { throw std::runtime_error(reason); }
};

struct two_feeds : node_module {
  explicit two_feeds(const module_context& node)
      : log(node.parts.log),
        of_program(open_span_feed(node.parts)),
        of_tracing(detail::open_collector_feed(node.parts, {})) {}

  logger log;
  std::unique_ptr<span_feed> of_program;
  std::unique_ptr<span_feed> of_tracing;
};

class an_inspected_node : public testing::Test {
 protected:
  [[nodiscard]] options serving() const {
    options settings;
    settings.log.file = token_.folder + "/log";
    settings.node.drain_time = 1ms;
    settings.http.enabled = true;
    settings.http.port = 0;
    settings.http.token_file = token_.path;
    return settings;
  }
  [[nodiscard]] std::string header_of(http_access role) const {
    const std::string name(to_string(role));
    return concat({"Authorization: Bearer ",
                   *http::issue_token(token_.path, {.role = role, .name = name}), "\r\n"});
  }
  [[nodiscard]] http::raw_response get(const std::string& path, const std::string& header) const {
    return http::send_request(node_.http_port(), "GET", path, header);
  }
  [[nodiscard]] json read(const std::string& path) const {
    return json::parse(get(path, operator_).body);
  }
  void fill_mailbox(const actor_ref<sleeper>& actor, int length) {
    ASSERT_FALSE(actor.send(block{&has_begun_}));
    has_begun_.acquire();
    for (int count = 0; count < length; ++count) ASSERT_FALSE(actor.send(note{}));
  }
  [[nodiscard]] two_feeds& feeds() { return node_.find_module<two_feeds>(); }

  test::token_file token_;
  const std::string viewer_ = header_of(http_access::viewer);
  const std::string operator_ = header_of(http_access::operator_);
  std::counting_semaphore<> has_begun_{0};
  node node_{serving(), {module_of<two_feeds>()}};
};

TEST_F(an_inspected_node, ranks_named_keys_and_spawned_actors_by_their_mailboxes) {
  const auto rooms = node_.add_keyed<sleeper>("rooms");
  const actor_ref<sleeper> session = node_.add_spawned<sleeper>("sessions").spawn();
  fill_mailbox(rooms.for_key("quiet"), 10);
  fill_mailbox(rooms.for_key("\x1b[2Jann"), 30);
  fill_mailbox(session, 20);
  const auto row = [](const char* kind, const char* path, const std::string& key, int length) {
    return json{{"kind", kind},
                {"path", path},
                {"key", key},
                {"state", "running"},
                {"mailbox_length", length}};
  };
  const json report = read("/v1/actors?limit=2");
  EXPECT_EQ(report.at("actors"),
            json({row("key", "services/rooms", "\\x1b[2Jann", 30),
                  row("spawned", "services/sessions", std::string(session.key()), 20)}));
  EXPECT_EQ(report.at("keys"), 3);
  EXPECT_GE(report.at("messages"), 60);
}

TEST_F(an_inspected_node, finds_each_mailbox_once_among_keys_that_it_visits_in_slices) {
  constexpr int count = 40'000;
  constexpr int step = 100;
  const auto rooms = node_.add_keyed<sleeper>("rooms");
  for (int index = 0; index < count; ++index)
    ASSERT_FALSE(rooms.for_key(std::to_string(index)).send(note{}));
  for (int index = 0; index < count; index += step)
    fill_mailbox(rooms.for_key(std::to_string(index)), 100 + index / step);
  const json actors = read("/v1/actors?limit=400").at("actors");
  ASSERT_EQ(actors.size(), 400U);
  for (int rank = 0; rank < 400; ++rank)
    EXPECT_EQ(actors.at(static_cast<std::size_t>(rank)).at("key"),
              std::to_string((399 - rank) * step));
}

TEST_F(an_inspected_node, counts_the_calls_and_crashes_of_each_service) {
  const auto halve = [](int number) -> result<int> {
    if (number < 0) throw std::runtime_error("the secret is negative");
    if (number % 2 != 0) return error{errc::bad_input, "it is odd"};
    return number / 2;
  };
  const auto halves = node_.add_function("halves", halve, {.workers = 2, .version = "3.1"});
  for (const int number : {2, 4, 5}) static_cast<void>(halves.call(number, 1min));
  EXPECT_EQ(read("/v1/workers").at("services"), json::parse(R"([{
      "service": "halves", "version": "3.1", "shadow": false, "path": "services/halves", "workers": 2, "running": 2, "ejected": 0,
      "in_flight": 0, "waiting": 0, "answered": 2, "failed": 1, "crashes": 0, "restarts": 0}])"));
  EXPECT_FALSE(halves.call(-1, 1min));
  const std::string body = get("/v1/workers", viewer_).body;
  EXPECT_GE(json::parse(body).at("services").at(0).at("crashes"), 1);
  EXPECT_FALSE(contains(body, "secret"));
}

TEST_F(an_inspected_node, selects_its_warnings_by_level_and_trace) {
  const trace_id trace{1, 2};
  feeds().log.warn("first", {{"text", "a\nb\x07"}}, {{}, trace});
  feeds().log.error("second");
  feeds().log.warn("third");
  const auto events = [&](const std::string& query) {
    const json lines = read("/v1/log" + query).at("lines");
    return join(lines, " ", [](const json& line) { return line.at("event").get<std::string>(); });
  };
  EXPECT_EQ(events(""), "third second first");
  EXPECT_EQ(events("?limit=1"), "third");
  EXPECT_EQ(events("?level=error"), "second");
  EXPECT_EQ(read("/v1/log?trace=" + to_string(trace)).at("lines").at(0).at("fields"),
            json::parse(R"([{"key": "text", "value": "a\nb\\x07"}])"));
  EXPECT_EQ(events("?trace=" + to_string(trace_id{1, 3})), "");
}

TEST_F(an_inspected_node, shows_keys_and_warnings_only_to_operators_and_rejects_wrong_parameters) {
  for (const std::string path : {"/v1/actors", "/v1/log"}) {
    EXPECT_EQ(get(path, "").status, 401);
    EXPECT_EQ(get(path, viewer_).status, 403);
    EXPECT_EQ(get(path + "?limit=500", operator_).status, 200);
    for (const char* query : {"?limit=501", "?limit=0"})
      EXPECT_TRUE(contains(get(path + query, operator_).body, "from 1 to 500"));
  }
  EXPECT_TRUE(contains(get("/v1/log?trace=abc", operator_).body, "32 digits"));
}

TEST_F(an_inspected_node, lets_a_program_keep_its_own_route_and_tab_of_these_names) {
  node own(serving(),
           {define_module<two_feeds>("own").tab({"log", "Own", {{"log.html", "mine"}}})});
  own.add_route({.path = "/v1/workers",
                 .name = "staff",
                 .description = "Lists the staff.",
                 .handler = [](const http_request&, const http_responder& respond) {
                   respond({.body = "mine"});
                 }});
  const auto body_of = [&](const char* path) {
    return http::send_request(own.http_port(), "GET", path, operator_).body;
  };
  EXPECT_EQ(body_of("/v1/workers"), "mine");
  EXPECT_EQ(body_of("/page/log.html"), "mine");
  EXPECT_FALSE(contains(body_of("/"), "log.js"));
  EXPECT_TRUE(contains(body_of("/"), "actors.js"));
}

texts failure_texts_in(span_feed& feed) {
  texts found;
  feed.take([&](const ended_span& each) {
    const std::string text(tracing::failure_text_of({.trace = {}, .details = each.details}));
    if (!text.empty()) found.push_back(concat({each.operation->service, ": ", text}));
  });
  return found;
}

TEST_F(an_inspected_node, keeps_the_exceptions_of_keys_and_services_from_the_feeds_of_programs) {
  feeds().of_program->set_sampling({sampler_kind::all});
  const auto reject = [](int) -> result<int> { return error{errc::internal, "no tea"}; };
  EXPECT_FALSE(node_.add_keyed<sleeper>("rooms").for_key("a").call(std::string("no bed"), 1min));
  EXPECT_FALSE(node_.add_function("routed", reject).call(1, 1min));
  EXPECT_FALSE(add_bare_function(node_, "direct", reject).call(1, 1min));
  texts found = failure_texts_in(*feeds().of_tracing);
  std::ranges::sort(found);
  EXPECT_EQ(found, (texts{"direct: no tea", "rooms: no bed", "routed: no tea"}));
  EXPECT_EQ(failure_texts_in(*feeds().of_program), texts{});
}

}  // namespace
}  // namespace troupe::inspection_tests
