#include <troupe/cluster.hpp>

#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <nlohmann/json.hpp>

#include <fstream>

#include "runtime/cluster/cluster_module.hpp"
#include "runtime/cluster/transport/certificates.hpp"
#include "tests/support/temporary_folder.hpp"

namespace troupe::cluster::quarantine_tests {
namespace {

using namespace std::chrono_literals;
using amount = google::protobuf::Int64Value;
using state = wire::Quarantine;

quarantine_entry entry_of(std::uint64_t fingerprint, std::int64_t time_ms,
                          state::State phase = state::QUARANTINED) {
  quarantine_entry entry;
  entry.set_service("carts");
  entry.set_fingerprint(fingerprint);
  entry.set_changed_ms(time_ms);
  entry.set_state(phase);
  return entry;
}

TEST(a_quarantine_table, suspects_a_service_until_a_monthly_request_has_come_again) {
  quarantine_table table;
  EXPECT_TRUE(table.merge(entry_of(0, 0, state::SUSPECTED)));
  EXPECT_TRUE(table.suspects("carts", 35 * 24h / 1ms - 1));
  EXPECT_FALSE(table.suspects("carts", 35 * 24h / 1ms));
  EXPECT_FALSE(table.suspects("prices", 0));
  EXPECT_EQ(table.find(0), nullptr);
}

TEST(a_quarantine_table, keeps_a_release_when_the_note_of_the_earlier_crash_comes_late) {
  quarantine_table table;
  EXPECT_TRUE(table.merge(entry_of(7, 2, state::RELEASED)));
  EXPECT_FALSE(table.merge(entry_of(7, 1)));
  EXPECT_FALSE(table.holds_requests_of("carts"));
  EXPECT_TRUE(table.merge(entry_of(7, 3)));
  EXPECT_FALSE(table.merge(entry_of(7, 3)));
  EXPECT_TRUE(table.holds_requests_of("carts"));
}

TEST(a_quarantine_table, keeps_the_latest_256_entries_and_no_invalid_one) {
  quarantine_table table;
  EXPECT_FALSE(table.merge(entry_of(0, 1)));
  EXPECT_FALSE(table.merge(entry_of(1, INT64_MAX)));
  for (std::uint32_t number = 1; number <= 257; ++number) table.merge(entry_of(number, number));
  EXPECT_FALSE(table.merge(entry_of(1, 1)));
  EXPECT_EQ(table.find(1), nullptr);
  EXPECT_NE(table.find(2), nullptr);
}

amount amount_of(std::int64_t value) {
  amount out;
  out.set_value(value);
  return out;
}

// The sanitizers handle SIGSEGV themselves.
amount abort_if_negative(const amount& request) {
  if (request.value() < 0) std::abort();
  return request;
}

/// A positive request sets a timer, which ends the process after a suspension.
struct fatal_alarm {
  amount total;

  task<amount> operator()(const amount& added, call_context& context) {
    co_await context.sleep(1ms);
    total.set_value(total.value() + abort_if_negative(added).value());
    if (added.value() > 0) this_key(context).set_timer("ring", 1ms, amount_of(-1));
    co_return total;
  }
  [[nodiscard]] amount save() const { return total; }
  void restore(const amount& saved) { total = saved; }
};

/// A child process, with a socket to it. It must be made while no node runs in this process.
class forked_node {
 public:
  explicit forked_node(const std::function<void(int socket)>& run) {
    EXPECT_EQ(::socketpair(AF_UNIX, SOCK_SEQPACKET, 0, ends_.data()), 0);
    id_ = ::fork();
    if (id_ < 0) throw std::runtime_error("cannot fork");
    ::close(ends_[id_ == 0 ? 0 : 1]);
    if (id_ != 0) return;
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    ::prctl(PR_SET_DUMPABLE, 0);
    ::alarm(120);
    try {
      run(ends_[1]);
    } catch (...) {
      ::_exit(1);
    }
    ::_exit(0);
  }
  ~forked_node() {
    if (id_ != 0) end(SIGKILL);
    ::close(ends_[0]);
  }
  forked_node(const forked_node&) = delete;
  forked_node& operator=(const forked_node&) = delete;

  [[nodiscard]] int socket() const { return ends_[0]; }
  /// Sends the signal unless it is 0, waits, and returns the signal that has ended the process.
  int end(int signal = 0) {
    int status = 0;
    ::kill(id_, signal);
    ::waitpid(std::exchange(id_, 0), &status, 0);
    return WTERMSIG(status);
  }

 private:
  std::array<int, 2> ends_{};
  pid_t id_ = 0;
};

void send_text(int socket, const std::string& text) {
  ::send(socket, text.data(), text.size(), MSG_NOSIGNAL);
}

std::string receive_text(int socket) {
  std::array<char, 256> bytes{};
  ::recv(socket, bytes.data(), bytes.size() - 1, 0);
  return bytes.data();
}

struct awaited_page final : detail::http_exchange {
  awaited_value<http_response> page;

  void respond(http_response response) override { page.set(std::move(response)); }
  void resume(std::move_only_function<void()> work) override { work(); }
  void expire_at(time_point /*deadline*/) override {}
};

http_response use_route(const cluster_node& node, const std::string& path,
                        const std::string& id = {}) {
  const std::vector<http_route> routes = node.find_module<cluster_module>().routes();
  const auto response = std::make_shared<awaited_page>();
  std::ranges::find(routes, "/v1/cluster/" + path, &http_route::path)
      ->handler({.parameters = {{"id", id}}}, http_responder(response));
  return response->page.wait_until(std::chrono::steady_clock::now() + 1min).value();
}

nlohmann::json page_of(const cluster_node& node, const std::string& path = "quarantine") {
  return nlohmann::json::parse(use_route(node, path).body);
}

bool comes_true(const std::function<bool()>& condition) {
  for (int turn = 0; turn < 3000; ++turn, ::poll(nullptr, 0, 20)) {
    if (condition()) return true;
  }
  return false;
}

class fatal_requests : public testing::Test {
 protected:
  [[nodiscard]] options lone(const std::string& name = "lone") const {
    options settings;
    settings.node.name = name;
    settings.node.drain_time = 1s;
    settings.log.level = "off";
    settings.store = {.file = folder / name, .timeout = 1min};
    return settings;
  }
  [[nodiscard]] options with_tls(const std::string& name, const std::string& seed) const {
    options settings = lone(name);
    settings.cluster = {.listen = "127.0.0.1:0", .join = seed};
    const key_pair pair = *issue_certificate(authority, name, 1h);
    std::ofstream(settings.cluster.ca_file = folder / (name + ".ca")) << authority.certificate;
    std::ofstream(settings.cluster.certificate_file = folder / (name + ".pem")) << pair.certificate;
    std::ofstream(settings.cluster.key_file = folder / (name + ".key")) << pair.key;
    std::filesystem::permissions(settings.cluster.key_file, std::filesystem::perms::owner_read);
    return settings;
  }
  static result<amount> add_to_alarm(cluster_node& node, std::int64_t value) {
    node.add_keyed<fatal_alarm>("alarms", {.recovery = key_recovery::store, .max_timers = 1});
    return node.service<amount, amount>("alarms").for_key("a").call(amount_of(value), 1min);
  }
  [[nodiscard]] int run_alarm(std::int64_t value) const {
    forked_node child([&](int socket) {
      cluster_node node(lone());
      static_cast<void>(add_to_alarm(node, value));
      receive_text(socket);
    });
    return child.end();
  }

  test::temporary_folder folder;
  const key_pair authority = *make_authority();
};

TEST_F(fatal_requests, a_timer_ends_a_lone_node_twice_and_once_for_a_retry_and_can_be_dropped) {
  ASSERT_EQ(run_alarm(5), SIGABRT);
  ASSERT_EQ(run_alarm(0), SIGABRT);
  std::string id;
  {
    const cluster_node node(lone());
    id = page_of(node).at("requests").at(0).at("id");
    EXPECT_EQ(use_route(node, "quarantine/retry", "nonsense").status, 400);
    EXPECT_EQ(use_route(node, "quarantine/retry", id).status, 200);
  }
  ASSERT_EQ(run_alarm(0), SIGABRT);
  EXPECT_EQ(page_of(cluster_node(lone())).at("requests").at(0).at("kind"), "timer");

  cluster_node node(lone());  // The note is gone, so only the store knows.
  EXPECT_EQ(add_to_alarm(node, 0)->value(), 5);
  EXPECT_TRUE(comes_true(
      [&] { return use_route(node, "keys").body.find("poisoned") != std::string::npos; }));
  const auto has_no_timer = [&] {
    return node.store()
        .query("SELECT 1 FROM troupe_values WHERE key = 'timers' AND length(value) > 0")
        ->empty();
  };
  EXPECT_FALSE(has_no_timer());
  EXPECT_EQ(use_route(node, "quarantine/drop", id).status, 200);
  EXPECT_TRUE(comes_true(has_no_timer));
  EXPECT_EQ((node.service<amount, amount>("alarms").for_key("a").call({}, 1min)->value()), 5);
  EXPECT_EQ(node.store().audit_records(0)->back().entry.action, "cluster quarantine drop");
}

TEST_F(fatal_requests, a_signal_from_outside_blames_nobody_even_on_the_thread_of_a_handler) {
  for (const int signal : {SIGKILL, SIGABRT}) {
    forked_node child([&](int socket) {
      cluster_node node(lone());
      static_cast<void>(node.store().setting("the first use creates the note"));
      const auto wait = [socket](const amount& request) {
        send_text(socket, std::to_string(::gettid()));
        receive_text(socket);
        return request;
      };
      static_cast<void>(node.add_function("waits", wait, {.blocking = true}).call({}, 1min));
    });
    ::kill(std::stoi(receive_text(child.socket())), signal);  // Linux prefers that thread.
    EXPECT_EQ(child.end(), signal);
    EXPECT_EQ(page_of(cluster_node(lone())).dump(), R"({"requests":[],"suspected_services":[]})");
  }
}

TEST_F(fatal_requests, members_with_tls_and_without_a_common_store_lose_two_and_share_the_orders) {
  const auto serve = [this](const std::string& name, int socket) {
    cluster_node node(with_tls(name, receive_text(socket)));
    node.add_function("parse", [](const amount& request) { return abort_if_negative(request); });
    receive_text(socket);
  };
  std::map<std::string, forked_node> children;
  for (const char* name : {"a", "b", "c"}) children.try_emplace(name, std::bind_front(serve, name));
  cluster_node node(with_tls("caller", ""));
  const auto call = [&](const std::string& name, std::int64_t value) {
    const result<amount> response =
        node.service<amount, amount>("parse", {.member = name}).call(amount_of(value), 500ms);
    return response ? errc::none : response.error().code;
  };
  // Each joins after the end of the one before it.
  for (auto& [name, child] : children) {
    send_text(child.socket(), node.view().address);
    ASSERT_TRUE(comes_true([&, &target = name] { return call(target, 1) == errc::none; }));
    if (name == "c") break;
    node.service<amount, amount>("parse", {.member = name})
        .call(amount_of(-1), 1min, [](const result<amount>&) {});
    ASSERT_EQ(child.end(), SIGABRT);
  }
  EXPECT_TRUE(comes_true([&] { return call("c", -1) == errc::poisoned; }));
  use_route(node, "quarantine/drop", page_of(node).at("requests").at(0).at("id"));
  EXPECT_TRUE(comes_true([&] { return call("c", -1) == errc::bad_input; }));
  EXPECT_EQ(children.at("c").end(SIGKILL), SIGKILL);
}

}  // namespace
}  // namespace troupe::cluster::quarantine_tests
