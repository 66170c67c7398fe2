// Hosts, origins and tokens.

#include <gtest/gtest.h>
#include <sys/stat.h>

#include "runtime/http/access_policy.hpp"
#include "runtime/http/http_rules.hpp"
#include "tests/runtime/http/simulated_server.hpp"
#include "tests/support/contains.hpp"
#include "tests/support/token_file.hpp"

namespace troupe::http {
namespace {

class http_access_rules : public testing::Test, public simulated_server {
 protected:
  int status_for_host(const std::string& host, const std::string& path = "/live") {
    return call("GET " + path + " HTTP/1.1\r\nHost: " + host + "\r\n\r\n").status;
  }
  int status_for_token(const std::string& line, const std::string& credentials) {
    return call(head(line, "Authorization: " + credentials + "\r\n")).status;
  }
  void add_open_route(const char* path) {
    ASSERT_FALSE(routes.add({.method = "POST",
                             .path = path,
                             .name = "open",
                             .description = "",
                             .access = http_access::local,
                             .handler = [](auto, auto) {},
                             .admits_readers = true,
                             .admits_limited_tokens = true}));
  }
  http_request at_handler(const std::string& line, const std::string& token) {
    const auto id = connect(head(line, "Authorization: Bearer " + token + "\r\n"));
    return peers.at(id).at_handler.value();
  }
};

TEST_F(http_access_rules, only_addresses_localhost_and_configured_names_are_hosts) {
  for (const auto* host : {"127.0.0.1:8080", "[::1]:80", "192.0.2.1", "LocalHost:1"})
    EXPECT_EQ(status_for_host(host), 200) << host;
  for (const auto* host : {"node.test", "localhost.node.test", "127.0.0.1.node.test", "", "["})
    EXPECT_EQ(status_for_host(host), 403) << host;
  settings.allowed_hosts = "other.test, node.test";
  configure();
  EXPECT_EQ(status_for_host("Node.test:8080"), 200);
  EXPECT_EQ(status_for_host("a.node.test"), 403);
  settings.allowed_hosts = "*";
  configure();
  EXPECT_EQ(status_for_host("a.node.test"), 200);
  EXPECT_EQ(status_for_host("a.node.test", "/metrics"), 401) << "a name is never local";
}

TEST_F(http_access_rules, only_the_own_origin_may_send_requests) {
  const auto status = [this](const std::string& origin) {
    return call(work("", "Origin: " + origin + "\r\n")).status;
  };
  EXPECT_EQ(status("http://localhost"), 200);
  EXPECT_EQ(status("https://localhost"), 200);
  EXPECT_EQ(
      call(head("GET /live", "Sec-Fetch-Site: cross-site\r\nSec-Fetch-Dest: document\r\n")).status,
      200);
  EXPECT_EQ(
      call(head("GET /live", "Sec-Fetch-Site: cross-site\r\nSec-Fetch-Dest: image\r\n")).status,
      403);
  EXPECT_EQ(
      call(head("GET /live", "Sec-Fetch-Site: same-site\r\nSec-Fetch-Dest: iframe\r\n")).status,
      403);
  for (const auto* origin : {"null", "http://localhost:3000", "http://localhost.test", ""})
    EXPECT_EQ(status(origin), 403) << origin;
}

TEST_F(http_access_rules, an_order_needs_the_role_of_an_operator_also_on_loopback) {
  EXPECT_EQ(call(head("POST /order")).header("WWW-Authenticate"), "Bearer");
  EXPECT_EQ(status_for_token("POST /order", "Bearer viewer"), 403);
  EXPECT_EQ(status_for_token("POST /order", "bearer operator"), 200);
  EXPECT_EQ(status_for_token("POST /order", "Bearer admin"), 200);
  for (const auto* wrong :
       {"", "Bearer", "Bearer admi", "Bearer admins", "Digest admin", "admin"}) {
    EXPECT_EQ(status_for_token("POST /order", wrong), 401) << wrong;
  }
  state.configure(settings, {});
  EXPECT_TRUE(contains(call(head("POST /order")).body, "set http.token_file"));
}

TEST_F(http_access_rules, no_token_stays_valid_when_the_token_file_is_taken_away) {
  settings.token_file = "tokens";
  configure();
  EXPECT_EQ(status_for_token("POST /order", "Bearer admin"), 200);
  settings.token_file.clear();
  state.configure(settings, {});
  EXPECT_EQ(status_for_token("POST /order", "Bearer admin"), 401);
}

TEST_F(http_access_rules, local_paths_need_a_token_behind_a_proxy_beyond_loopback_or_on_request) {
  EXPECT_EQ(call(head("GET /metrics")).status, 200);
  for (const std::string name : {"Forwarded", "Via", "X-Real-IP", "x-real-ip", "X-Forwarded-For",
                                 "X-Forwarded-Proto", "x-forwarded-anything"})
    EXPECT_EQ(call(head("GET /metrics", name + ": a\r\n")).status, 401) << name;
  EXPECT_EQ(call(head("GET /metrics", "X-Forward: a\r\nViaduct: a\r\n")).status, 200);
  for (const bool is_public : {true, false}) {
    settings.address = is_public ? "0.0.0.0" : "127.0.0.1";
    settings.trust_loopback = is_public;
    configure();
    EXPECT_EQ(call(head("GET /metrics")).status, 401);
    EXPECT_EQ(call(head("GET /none")).status, 401);
    EXPECT_EQ(status_for_token("GET /metrics", "Bearer viewer"), 200);
    EXPECT_EQ(call(head("GET /live")).status, 200);
  }
}

TEST_F(http_access_rules, only_a_known_token_makes_a_request_urgent) {
  const std::string urgent = "Troupe-Priority: urgent\r\n";
  EXPECT_EQ(call(work("", "Troupe-Priority: background\r\n")).status, 200);
  EXPECT_EQ(call(work("", urgent)).status, 401);
  EXPECT_EQ(call(work("", urgent + "Authorization: Bearer unknown\r\n")).status, 401);
  EXPECT_EQ(call(work("", urgent + "Authorization: Bearer viewer\r\n")).status, 200);
}

TEST_F(http_access_rules, a_known_token_names_the_caller_also_where_none_is_needed) {
  add_open_route("/open");
  for (const std::string name : {"viewer", "operator"}) {
    const http_request request = at_handler("POST /open", name);
    EXPECT_EQ(request.user, name);
    EXPECT_EQ(request.attributes.caller, name);
  }
  const http_request stranger = at_handler("POST /open", "unknown");
  EXPECT_EQ(stranger.user, "");
  EXPECT_NE(kind_of_address(stranger.attributes.caller), address_kind::invalid);
}

TEST_F(http_access_rules, each_client_below_an_operator_pins_as_a_guest) {
  add_open_route("/open");
  EXPECT_TRUE(at_handler("POST /open", "unknown").attributes.pins_as_guest);
  EXPECT_TRUE(at_handler("POST /open", "viewer").attributes.pins_as_guest);
  EXPECT_FALSE(at_handler("POST /open", "operator").attributes.pins_as_guest);
}

TEST_F(http_access_rules, a_listed_origin_reaches_ofrep_and_nothing_else) {
  add_open_route("/ofrep/flags");
  add_open_route("/{any}/other");
  settings.ofrep_origins = "https://a.test, https://Shop.test:8443";
  settings.trust_loopback = false;
  configure();
  const std::string origin = "Origin: https://shop.test:8443\r\n";
  const std::string token = "Authorization: Bearer viewer\r\n";
  const auto preflight = call(
      head("OPTIONS /ofrep/flags", origin + "Access-Control-Request-Headers: authorization\r\n"));
  EXPECT_EQ(preflight.status, 204) << "a preflight has no token";
  EXPECT_EQ(preflight.header("Access-Control-Allow-Headers"), "authorization");
  const auto served = call(head("POST /ofrep/flags", origin + token));
  EXPECT_EQ(served.status, 200);
  EXPECT_EQ(served.header("Access-Control-Expose-Headers"), "ETag, Retry-After");
  const auto unknown = call(head("POST /ofrep/flags", origin));
  EXPECT_EQ(unknown.status, 401);
  for (const auto* response : {&preflight, &served, &unknown})
    EXPECT_EQ(response->header("Access-Control-Allow-Origin"), "https://shop.test:8443");
  for (const std::string& request :
       {head("POST /ofrep/flags", "Origin: https://shop.test\r\n" + token),
        head("OPTIONS /ofrep/flags", "Origin: null\r\n"), head("OPTIONS /work", origin),
        head("GET /live", origin), head("POST /ofrep/other", origin + token)}) {
    EXPECT_EQ(call(request).status, 403) << request;
    EXPECT_EQ(call(request).header("Access-Control-Allow-Origin"), "") << request;
  }
  EXPECT_FALSE(check_origins("key", "http://[::1]:443, capacitor://localhost,"));
  for (const auto* wrong :
       {"*", "null", "a.test", "https://a.test/", "https://*.a.test", "https://a.test:443"})
    EXPECT_TRUE(contains(check_origins("key", wrong).text, wrong));
}

TEST_F(http_access_rules, on_request_only_a_route_that_admits_readers_takes_their_posts) {
  add_open_route("/open");
  EXPECT_TRUE(at_handler("POST /open", "none").may_write);
  settings.writes_need_operator = true;
  configure();
  EXPECT_EQ(call(head("POST /work")).status, 401);
  EXPECT_EQ(status_for_token("POST /work", "Bearer viewer"), 403);
  EXPECT_EQ(status_for_token("POST /work", "Bearer operator"), 200);
  EXPECT_EQ(call(head("GET /metrics")).status, 200);
  EXPECT_FALSE(at_handler("POST /open", "none").may_write);
  EXPECT_FALSE(at_handler("POST /open", "viewer").may_write);
  EXPECT_TRUE(at_handler("POST /open", "operator").may_write);
}

TEST_F(http_access_rules, a_limited_token_reaches_only_routes_that_admit_it_also_on_loopback) {
  add_open_route("/open");
  token_set tokens;
  tokens.add("operator", {http_access::operator_, "ben", {"a", "b"}});
  state.configure(settings, tokens);
  EXPECT_EQ(at_handler("POST /open", "operator").projects, (std::vector<std::string>{"a", "b"}));
  EXPECT_EQ(status_for_token("GET /live", "Bearer operator"), 200);
  EXPECT_EQ(status_for_token("POST /work", "Bearer operator"), 403);
  EXPECT_EQ(status_for_token("POST /order", "Bearer operator"), 403);
}

TEST(http_tokens, a_limit_is_a_comment_to_older_releases_and_is_never_misread_as_none) {
  const test::token_file file;
  const token_owner owner{http_access::viewer, "Ben Ott", {"a", "b/c"}};
  const auto token = *issue_token(file.path, owner);
  EXPECT_EQ(*load_tokens(file.path)->find("Bearer " + token), owner);
  const std::string line = *read_small_file(hashes_file_of(file.path), "");
  EXPECT_EQ(line, "#v2 projects=a,b/c viewer " + sha256_hex(token) + " Ben Ott\n");
  EXPECT_FALSE(issue_token(file.path, {http_access::viewer, "x", {"a b"}}));
  using names = std::vector<std::string>;
  EXPECT_TRUE(issue_token(file.path, {http_access::viewer, "x", names(100, "a")}));
  EXPECT_FALSE(issue_token(file.path, {http_access::viewer, "x", names(101, "a")}));
  for (const auto* start :
       {"#v2 projects= viewer ", "#v2 projects=a, viewer ", "#v2 projects=a admin "}) {
    const error problem = token_set().add_hashes(start + sha256_hex(token) + " x", "f");
    EXPECT_TRUE(problem.text.starts_with("f:1:")) << start;
  }
}

TEST(http_tokens, the_first_token_is_written_once_and_only_its_owner_can_read_it) {
  const test::token_file existing;
  const auto file = existing.folder + "/new/token";
  EXPECT_TRUE(*create_token_file(file));
  const auto token = *read_token(file, "");
  EXPECT_FALSE(*create_token_file(file));
  EXPECT_EQ(std::filesystem::status(file).permissions(), std::filesystem::perms(0600));
  EXPECT_EQ(std::filesystem::hard_link_count(file), 1U);
  EXPECT_EQ(token.size(), 64U);
  EXPECT_EQ(load_tokens(file)->find("Bearer " + token)->role, http_access::admin);
  EXPECT_TRUE(
      contains(create_token_file("/proc/token").error().text, "/proc/token cannot be written"));
}

TEST(http_tokens, of_a_further_token_only_the_hash_is_stored) {
  const test::token_file file;
  std::ofstream(hashes_file_of(file.path)) << "# a comment without a line end";
  const token_owner owner{http_access::operator_, "Anna Lind"};
  const auto token = *issue_token(file.path, owner);
  EXPECT_FALSE(contains(*read_small_file(hashes_file_of(file.path), ""), token));
  EXPECT_EQ(*load_tokens(file.path)->find("Bearer " + token), owner);
  EXPECT_EQ(load_tokens(file.path)->find("Bearer " + sha256_hex(token)), nullptr);
  EXPECT_FALSE(issue_token(file.path, {http_access::viewer, "x\nadmin"}));
}

TEST(http_tokens, an_invalid_line_of_hashes_is_named_but_not_repeated) {
  const auto hash = sha256_hex("abc");
  EXPECT_TRUE(hash.starts_with("ba7816bf8f01cfea"));  // FIPS 180-2, appendix B.1
  for (const auto& line : {"root " + hash + " x", "viewer " + hash, "viewer " + hash + "00 x",
                           "viewer z" + hash + " x"}) {
    const auto text = token_set().add_hashes("\r\n" + line, "hashes").text;
    EXPECT_TRUE(text.starts_with("hashes:2: ")) << line;
    EXPECT_FALSE(contains(text, hash));
  }
}

TEST(http_tokens, the_first_issued_token_creates_both_files_and_everybody_can_read_the_hashes) {
  const test::token_file existing;
  const auto file = existing.folder + "/new";
  const auto former_umask = umask(0077);
  const auto first = issue_token(file, {http_access::viewer, "a"});
  umask(former_umask);
  const auto second = issue_token(file, {http_access::admin, "b"});
  EXPECT_EQ(std::filesystem::status(hashes_file_of(file)).permissions(),
            std::filesystem::perms(0644));
  EXPECT_EQ(*read_small_file(hashes_file_of(file), ""),
            "viewer " + sha256_hex(*first) + " a\nadmin " + sha256_hex(*second) + " b\n");
  EXPECT_EQ(load_tokens(file)->size(), 3U);
  EXPECT_EQ(issue_token(file, {http_access::viewer, " "}).error().code, errc::bad_input);
}

TEST(http_tokens, are_not_loaded_if_their_hashes_are_invalid_or_cannot_be_read) {
  const test::token_file file;
  const auto hashes = hashes_file_of(file.path);
  std::ofstream(hashes) << "nonsense";
  EXPECT_TRUE(load_tokens(file.path).error().text.starts_with(hashes + ":1: "));
  std::filesystem::remove(hashes);
  std::filesystem::create_directory(hashes);
  EXPECT_TRUE(contains(load_tokens(file.path).error().text, "cannot be read"));
  EXPECT_TRUE(
      contains(issue_token(file.path, {http_access::viewer, "a"}).error().text, "cannot be read"));
}

TEST(http_tokens, a_hash_is_not_written_through_a_symbolic_link) {
  const test::token_file file;
  std::filesystem::create_symlink(file.path, hashes_file_of(file.path));
  EXPECT_TRUE(contains(issue_token(file.path, {http_access::viewer, "a"}).error().text,
                       "cannot be written"));
}

}  // namespace
}  // namespace troupe::http
