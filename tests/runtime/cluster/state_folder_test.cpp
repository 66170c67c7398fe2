// What a real node keeps in its state folder: the secret of members without TLS, and the members of a node without seeds.

#include <troupe/cluster.hpp>
#include <troupe/cluster_view.hpp>
#include <troupe/error.hpp>
#include <troupe/log.hpp>
#include <troupe/options.hpp>
#include <troupe/result.hpp>

#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <format>
#include <fstream>
#include <future>
#include <iterator>
#include <optional>
#include <set>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "actors/cluster/membership/former_members.hpp"
#include "messages/cluster.pb.h"
#include "runtime/cluster/membership/member_file.hpp"
#include "runtime/cluster/membership/node_addresses.hpp"
#include "runtime/cluster/membership/store_location.hpp"
#include "runtime/cluster/transport/cluster_secret.hpp"
#include "runtime/cluster/transport/secret_handshake.hpp"
#include "runtime/cluster/transport/socket_owner.hpp"
#include "runtime/net/endpoint.hpp"
#include "tests/support/contains.hpp"
#include "tests/support/free_port.hpp"
#include "tests/support/temporary_folder.hpp"

namespace troupe::cluster {
namespace {

using namespace std::chrono_literals;
namespace fs = std::filesystem;

class the_secret_file : public testing::Test {
 protected:
  [[nodiscard]] result<std::string> load(const std::string& named = {}) const {
    return load_secret({.secret_file = named}, state, logger());
  }

  const test::temporary_folder folder;
  const fs::path state = folder / "state/troupe";
};

TEST_F(the_secret_file, is_the_same_for_all_that_start_together_and_only_its_user_reads_it) {
  std::vector<std::future<result<std::string>>> starts(16);
  for (auto& start : starts) start = std::async(std::launch::async, [this] { return load(); });
  std::set<std::string> secrets;
  for (auto& start : starts) secrets.insert(*start.get());
  ASSERT_EQ(secrets.size(), 1U);
  EXPECT_EQ(secrets.begin()->size(), 64U);
  EXPECT_EQ(fs::status(state / "cluster-secret").permissions(), fs::perms(0600));
  EXPECT_EQ(std::distance(fs::directory_iterator(state), {}), 1);
  EXPECT_NE(*load(folder / "other"), *secrets.begin());
}

TEST_F(the_secret_file, may_be_readable_for_others_only_if_it_is_named) {
  const std::string secret = *load();
  fs::permissions(state / "cluster-secret", fs::perms(0640));
  EXPECT_PRED2(contains, load().error().text, "have the mode 600");
  EXPECT_EQ(*load(state / "cluster-secret"), secret);
}

TEST_F(the_secret_file, needs_16_characters_and_no_error_quotes_it) {
  std::ofstream(folder / "short") << "fifteen-letters";
  const std::string text = load(folder / "short").error().text;
  EXPECT_PRED2(contains, text, "cluster.secret_file");
  EXPECT_FALSE(contains(text, "fifteen"));
}

TEST_F(the_secret_file, that_cannot_be_made_is_an_error_only_if_it_is_named) {
  std::ofstream(folder / "state") << "This is no folder.";
  EXPECT_EQ(*load(), "");
  EXPECT_PRED2(contains, load(state / "named").error().text, "cannot be made");
}

/// Plays the three frames of a handshake.
struct greeting {
  std::string dialer_secret = "the secret of the cluster";
  std::string acceptor_secret = dialer_secret;
  std::string dialer_path = "a b";
  std::string acceptor_path = "a b";
  std::optional<bool> is_same_user = false;
  wire::Frame offer = {};
  wire::Frame response = {};
  wire::Frame welcome = {};

  [[nodiscard]] secret_handshake::socket_facts facts(const std::string& path) const {
    return {.path = path, .is_same_user = [this] { return is_same_user; }};
  }
  /// Returns who has objected, and why.
  std::string play() {
    secret_handshake dialer(dialer_secret, true, "of the dialer");
    secret_handshake acceptor(acceptor_secret, false, "of the acceptor");
    offer.mutable_hello()->Clear();
    acceptor.sign(offer, acceptor_path);
    if (const error problem = dialer.check(offer, facts(dialer_path)))
      return "dialer: " + problem.text;
    response.mutable_hello()->Clear();
    dialer.sign(response, dialer_path);
    if (const error problem = acceptor.check(response, facts(acceptor_path)))
      return "acceptor: " + problem.text;
    welcome.mutable_welcome()->Clear();
    acceptor.sign(welcome, acceptor_path);
    const error problem = dialer.check(welcome, facts(dialer_path));
    return problem ? "dialer: " + problem.text : "";
  }
};

TEST(the_secret_handshake, links_nodes_of_any_users_with_one_secret_and_never_sends_it) {
  greeting nodes;
  EXPECT_EQ(nodes.play(), "");
  for (const wire::Frame& sent : {nodes.offer, nodes.response, nodes.welcome})
    EXPECT_FALSE(contains(sent.SerializeAsString(), nodes.dialer_secret));
}

TEST(the_secret_handshake, rejects_another_secret_also_of_the_same_user) {
  greeting nodes{.acceptor_secret = "another secret", .is_same_user = true};
  EXPECT_PRED2(contains, nodes.play(), "acceptor: the nodes have different secrets");
}

TEST(the_secret_handshake, needs_the_same_user_where_one_side_has_no_secret) {
  for (greeting nodes : {greeting{.dialer_secret = "", .acceptor_secret = "a secret"},
                         greeting{.acceptor_secret = ""}}) {
    EXPECT_PRED2(contains, nodes.play(), "different users");
    nodes.is_same_user = std::nullopt;
    EXPECT_PRED2(contains, nodes.play(), "has gone");
    nodes.is_same_user = true;
    EXPECT_EQ(nodes.play(), "");
  }
  secret_handshake acceptor("a secret", false, "challenge");
  wire::Frame of_0_7_0;
  of_0_7_0.mutable_hello();
  EXPECT_EQ(acceptor.check(of_0_7_0, greeting().facts("a b")).code, errc::bad_config);
}

TEST(the_secret_handshake, passes_only_a_relay_of_the_same_user) {
  greeting nodes{.dialer_path = "a relay", .acceptor_path = "relay b"};
  EXPECT_PRED2(contains, nodes.play(), "acceptor: a process of another user relays");
  nodes.is_same_user = true;
  EXPECT_EQ(nodes.play(), "");
}

TEST(the_secret_handshake, takes_no_proof_that_is_missing_replayed_reflected_or_readdressed) {
  greeting earlier;
  ASSERT_EQ(earlier.play(), "");
  EXPECT_TRUE(secret_handshake(earlier.acceptor_secret, false, "a new challenge")
                  .check(earlier.response, earlier.facts("a b")));

  secret_handshake dialer(earlier.dialer_secret, true, "of the dialer");
  ASSERT_FALSE(dialer.check(earlier.offer, earlier.facts("a b")));
  wire::Frame welcome;
  welcome.mutable_welcome();
  EXPECT_TRUE(dialer.check(welcome, earlier.facts("a b")));
  *welcome.mutable_welcome()->mutable_proof() = earlier.response.hello().proof();
  EXPECT_TRUE(dialer.check(welcome, earlier.facts("a b")));
  welcome = earlier.welcome;
  welcome.mutable_welcome()->mutable_proof()->set_path("a c");
  EXPECT_TRUE(dialer.check(welcome, earlier.facts("a c")));
  EXPECT_FALSE(dialer.check(earlier.welcome, earlier.facts("a b")));
}

TEST(the_user_of_a_peer, is_known_until_it_closes_its_socket) {
  const endpoint address{"127.0.0.1", test::free_port()};
  const int listener = *net::begin_listen(address);
  const int dialed = *net::begin_connect(address);
  pollfd waiting{.fd = listener, .events = POLLIN, .revents = 0};
  ASSERT_EQ(::poll(&waiting, 1, 60'000), 1);
  const int accepted = ::accept4(listener, nullptr, nullptr, SOCK_CLOEXEC);
  const socket_ends ends = ends_of(accepted).value_or(socket_ends());
  EXPECT_EQ(ends.local, address);
  EXPECT_EQ(user_of_peer(ends), ::geteuid());
  ::close(dialed);
  EXPECT_EQ(user_of_peer(ends), std::nullopt);
  ::close(accepted);
  ::close(listener);
}

TEST(the_user_of_a_peer, is_that_of_the_other_end_and_of_no_orphan) {
  const auto user_in = [](const std::string& host, const std::string& digits, int inode) {
    std::istringstream table(std::format(
        "  1: {0}:1B58 {0}:9C40 01 00000000:00000000 00:00000000 00000000  1000        0 7 1\n"
        "  2: {0}:9C40 {0}:1B58 01 00000000:00000000 00:00000000 00000000  1001        0 {1} 1\n",
        digits, inode));
    return user_of_peer({.local = {host, 7000}, .remote = {host, 40'000}}, table);
  };
  EXPECT_EQ(user_in("127.0.0.1", "0100007F", 8), 1001U);
  EXPECT_EQ(user_in("::1", "00000000000000000000000001000000", 8), 1001U);
  EXPECT_EQ(user_in("127.0.0.1", "0100007F", 0), std::nullopt);
}

TEST(the_location_of_a_file, is_that_of_its_links_and_not_that_of_a_copy) {
  const test::temporary_folder folder;
  EXPECT_EQ(location_of_file(folder / "store"), std::nullopt);
  std::ofstream(folder / "store") << "content";
  fs::create_symlink(folder / "store", folder / "link");
  fs::copy_file(folder / "store", folder / "copy");
  EXPECT_EQ(location_of_file(folder / "link"), location_of_file(folder / "store"));
  EXPECT_NE(location_of_file(folder / "copy"), location_of_file(folder / "store"));
}

class the_member_file : public testing::Test {
 protected:
  [[nodiscard]] member_file open(const std::string& address = "127.0.0.1:7000") const {
    return {folder / "state", "troupe", address, logger()};
  }

  const test::temporary_folder folder;
  const remembered_members unknown{.is_complete = false};
  const remembered_members two{.addresses = {{"b", "127.0.0.1:7001"}, {"c", "[::1]:7002"}}};
};

TEST_F(the_member_file, belongs_to_one_address) {
  EXPECT_EQ(open().get(), unknown);
  EXPECT_TRUE(open().set(two));
  EXPECT_TRUE(open("127.0.0.1:8000").set({}));
  EXPECT_EQ(open().get(), two);
  EXPECT_EQ(open("127.0.0.1:8000").get(), remembered_members());
}

TEST_F(the_member_file, is_incomplete_if_it_is_damaged_or_was_not_written) {
  EXPECT_TRUE(open().set({}));
  std::ofstream(fs::directory_iterator(folder / "state")->path(), std::ios::app) << "b\n";
  EXPECT_EQ(open().get(), unknown);
  fs::remove_all(folder / "state");
  std::ofstream(folder / "state") << "This is no folder.";
  EXPECT_TRUE(open().set(two));
  EXPECT_EQ(open().get(), unknown);
}

TEST(remembering_members, is_for_a_node_with_a_fixed_port_and_no_seed_but_itself) {
  const auto remembers = [](const char* listen, const char* seeds) {
    options settings;
    settings.cluster = {.listen = listen, .join = seeds};
    return must_remember_members(settings);
  };
  EXPECT_TRUE(remembers("127.0.0.1:7000", ""));
  EXPECT_TRUE(remembers("127.0.0.1:7000", "127.0.0.1:7000"));
  EXPECT_TRUE(remembers("127.0.0.1:7000", "localhost:7000"));
  EXPECT_FALSE(remembers("127.0.0.1:7000", "127.0.0.1:7000,127.0.0.1:7001"));
  EXPECT_FALSE(remembers("127.0.0.1:0", ""));
}

class nodes_on_loopback : public testing::Test {
 protected:
  using number = google::protobuf::Int32Value;
  struct counter {
    number operator()(const number& /*request*/) {
      count.set_value(count.value() + 1);
      return count;
    }
    [[nodiscard]] number save() const { return count; }
    void restore(const number& saved) { count = saved; }

    number count = {};
  };

  nodes_on_loopback() {
    first.node.name = "first";
    second.node.name = "second";
    first.log.level = second.log.level = "error";
    first.store.file = second.store.file = folder / "store.sqlite";
    first.cluster.listen = second.cluster.join = std::format("127.0.0.1:{}", test::free_port());
    second.cluster.listen = std::format("127.0.0.1:{}", test::free_port());
  }
  static bool sees_both(const cluster_node& node) {
    return node.wait_until(
        [](const cluster_view& view) {
          return std::ranges::count_if(view.members, [](const cluster_member& shown) {
                   return shown.state == member_state::up && !shown.services.empty();
                 }) == 2;
        },
        60s);
  }
  /// Returns the different responses.
  static std::set<int> count_all(const cluster_service<number, number>& counters) {
    std::set<int> counts;
    for (int key = 0; key < 20; ++key) {
      const result<number> response = counters.for_key(std::to_string(key)).call({}, 60s);
      counts.insert(response ? response->value() : -1);
    }
    return counts;
  }

  const test::temporary_folder folder;
  options first;
  options second;
};

TEST_F(nodes_on_loopback, keep_their_keys_when_the_one_without_seeds_restarts_or_all_do) {
  std::optional<cluster_node> node(std::in_place, first);
  node->add_keyed<counter>("counters");
  std::optional<cluster_node> other(std::in_place, second);
  ASSERT_EQ(count_all(other->add_keyed<counter>("counters")), std::set{1});
  ASSERT_TRUE(sees_both(*node));
  node.reset();
  EXPECT_EQ(count_all(node.emplace(first).add_keyed<counter>("counters")), std::set{2});
  node.reset();
  other.reset();
  EXPECT_EQ(count_all(node.emplace(first).add_keyed<counter>("counters")), std::set{1});
}

}  // namespace
}  // namespace troupe::cluster
