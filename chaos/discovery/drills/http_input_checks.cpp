// Parts of a request that the server has to ignore, or has to take exactly as they are.

#include <set>
#include <tuple>

#include "chaos/discovery/drills/route_drill.hpp"

namespace troupe::chaos {

namespace {

class input_checks {
 public:
  explicit input_checks(node_session& node) : node_(node), routes_(node), log_(node) {}

  void play() {
    check_proxies();
    check_hosts();
    check_origins();
    routes_.configure([](http_section& settings) { settings.trust_loopback = true; });
    check_credentials();
    check_order_of_rejections();
    check_targets();
    check_methods();
    check_queries();
    check_headers();
    check_ids();
    check_clients();
    routes_.configure();
  }

 private:
  std::string add_route(http_access access, const char* method = "POST") {
    auto route = routes_.new_route();
    route.access = access;
    route.method = method;
    return routes_.add(route);
  }

  /// A handler that gets the request responds with status 200.
  void expect_outcome(const std::string& text, const std::string& expected) {
    const auto socket = routes_.open(text);
    if (socket->responses.empty()) routes_.take().respond({});
    node_.expect_equal(routes_.outcome_of(socket), expected, "the outcome of " + text);
    routes_.leave_all();
  }

  /// Returns the request as its handler gets it.
  http_request deliver(const std::string& text, const std::string& address = "10.0.0.1") {
    routes_.open(text, address);
    const auto held = routes_.take();
    held.respond({.status = 400});  // An error is always logged.
    routes_.leave_all();
    return held.request;
  }

  static std::string with_host(const std::string& line, const std::string& host,
                               const std::string& headers = "") {
    return concat({line, " HTTP/1.1\r\nHost: ", host, "\r\n", headers, "\r\n"});
  }

  /// The client of a proxy can write these headers, so no value of them makes a request local.
  void check_proxies() {
    for (const auto* client_header : {"", "X-Forwarded-For", "Forwarded"}) {
      routes_.configure([&](http_section& settings) {
        settings.trust_loopback = true;
        settings.client_header = client_header;
      });
      for (const auto* header :
           {"X-Forwarded-For: 127.0.0.1", "X-Forwarded-For: ::1", "x-forwarded-for: localhost",
            "X-Forwarded-For: 127.0.0.1, 192.0.2.1", "X-Forwarded-For: 192.0.2.1, 127.0.0.1",
            "X-Forwarded-For: 10.0.0.1", "X-Forwarded-For: unknown",
            "X-Forwarded-For:", "Forwarded: for=127.0.0.1", "forwarded: for=\"[::1]\"",
            "Forwarded: proto=https", "Forwarded:", "Forwarded: for=a\r\nX-Forwarded-For: a"}) {
        expect_outcome(http_text(local_, concat({header, "\r\n"})), "401 open");
      }
      expect_outcome(local_ + " HTTP/1.0\r\nX-Forwarded-For: a\r\n\r\n", "401 ended");
      expect_outcome(local_ + " HTTP/1.0\r\nHost: 192.0.2.1\r\n\r\n", "401 ended");
      expect_outcome(local_ + " HTTP/1.0\r\nHost: example.org\r\n\r\n", "403 ended");
      expect_outcome(local_ + " HTTP/1.0\r\n\r\n", "200 ended");
    }
  }

  void check_hosts() {
    routes_.configure([](http_section& settings) {
      settings.trust_loopback = true;
      settings.allowed_hosts = "first.example,node.example , last.example";
    });
    for (const auto* host :
         {"a.node.example", "anode.example", "node.example.org", "node", "example", "*",
          "a.localhost", "localhost.a", "localhosts", "127.example", "127.0.0.1.example",
          "1.2.3.4.example", "localhost@a.example", "[a.example]", ":80", ""}) {
      expect_outcome(with_host(open_, host), "403 open");
    }
    for (const auto* host :
         {"first.example", "NODE.example:8080", "last.example", "0.0.0.0", "[::]", "10.0.0.1",
          "192.168.0.1", "1.0.0.127", "126.255.255.255", "[::ffff:192.0.2.1]", "[fe80::1]:80"}) {
      expect_outcome(with_host(open_, host), "200 open");
      expect_outcome(with_host(local_, host, "X-Forwarded-Host: localhost\r\n"), "401 open");
    }
    expect_outcome(with_host(open_, "a.example", "X-Forwarded-Host: node.example\r\n"), "403 open");
    expect_outcome(with_host("GET /nowhere", "a.example", admin_), "403 open");
    routes_.configure([](http_section& settings) { settings.allowed_hosts = "a.example, *"; });
    expect_outcome(with_host(open_, "b.example"), "200 open");
    routes_.configure([](http_section& settings) { settings.allowed_hosts = "b.example"; });
    expect_outcome(with_host(open_, "a.example"), "403 open");
  }

  void check_origins() {
    for (const auto* names : {"node.example", "*"}) {
      routes_.configure([&](http_section& settings) { settings.allowed_hosts = names; });
      for (const auto* header :
           {"Origin: http://localhost", "Origin: http://localhost:808",
            "Origin: http://localhost:8081", "Origin: http://127.0.0.1:8080",
            "Origin: http://node.example:8080", "Origin: http://a.localhost:8080",
            "Origin: ftp://localhost:8080", "Origin: localhost:8080",
            "Origin: http://a.example\r\nSec-Fetch-Site: same-origin",
            "Origin: http://a.example\r\nX-Forwarded-Host: a.example",
            "Origin: null\r\nSec-Fetch-Site: none",
            "Sec-Fetch-Site: cross-site\r\nSec-Fetch-Mode: navigate\r\nSec-Fetch-Dest: iframe",
            "Sec-Fetch-Site: cross-site\r\nSec-Fetch-Dest: empty",
            "Sec-Fetch-Site: same-site\r\nSec-Fetch-Dest: script"}) {
        for (const auto& line : {open_, std::string("GET /livez"), std::string("HEAD /livez")})
          expect_outcome(with_host(line, "localhost:8080", concat({header, "\r\n"})), "403 open");
      }
      for (const auto* header : {"Origin: http://localhost:8080", "Sec-Fetch-Site: none",
                                 "Sec-Fetch-Dest: image", "Referer: http://a.example/"})
        expect_outcome(with_host(open_, "localhost:8080", concat({header, "\r\n"})), "200 open");
    }
  }

  void check_credentials() {
    const auto page = add_route(http_access::admin, "GET");
    expect_outcome(http_text("HEAD" + page.substr(3)), "401 open");
    expect_outcome(http_text(page + "?token=admin&access_token=admin"), "401 open");
    for (const auto* header : {"Proxy-Authorization: Bearer admin", "Cookie: token=admin",
                               "Authorization: Bearer ADMIN", "Authorization:"})
      expect_outcome(http_text(page, concat({header, "\r\n"})), "401 open");

    // A proxy sends the requests of many clients on one connection.
    const auto socket = routes_.open(http_text(page, admin_) + http_text(page) + http_text(local_));
    routes_.take().respond({});
    const auto anonymous = routes_.take();
    node_.expect_equal(anonymous.request.user, "", "the user of a request after that of an admin");
    anonymous.respond({});
    routes_.write(socket, http_text(local_, "Forwarded: a\r\n") + with_host(open_, "a.example"));
    node_.expect_equal(routes_.outcome_of(socket), "200 401 200 401 403 open",
                       "the outcome of requests with different rights on one connection");
    routes_.leave_all();

    log_.take("http_request");
    expect_outcome(http_text(page, "Authorization: Bearer viewer\r\n"), "403 open");
    node_.expect(log_.take("http_request").find(" user=viewer ") != std::string::npos,
                 "the log names a token whose role is too low");
  }

  /// A client without a token learns nothing about a route, and is never asked for its body.
  void check_order_of_rejections() {
    const auto order = add_route(http_access::operator_);
    const std::string proxy = "Forwarded: a\r\n";
    const std::string viewer = "Authorization: Bearer viewer\r\n";
    const std::string huge = "Expect: 100-continue\r\nContent-Length: 9000000000\r\n";
    expect_outcome(http_text(order + "?unknown"), "401 open");
    expect_outcome(http_text(order + "?unknown", viewer), "403 open");
    expect_outcome(http_text(order, huge), "401 ended");
    expect_outcome(http_text(order, admin_ + huge), "413 ended");
    expect_outcome(http_text("GET /v1/cache/entries", "", "x"), "401 ended");
    for (const auto* method : {"GET", "HEAD", "OPTIONS", "DELETE"}) {
      expect_outcome(http_text(method + order.substr(4), proxy), "401 open");
      expect_outcome(http_text(method + order.substr(4), proxy + viewer), "405 open");
    }
    expect_outcome(http_text("GET /nowhere", proxy + viewer), "404 open");
    node_.expect_equal(routes_.take_overloads(), 0, "the number of overloads by invalid requests");
  }

  void check_targets() {
    for (const auto* path : {"/livez/", "//livez", "/LIVEZ", "/live", "/livez2", "/%6civez",
                             "/./livez", "/livez;a", "/livez%3Fa"})
      expect_outcome(http_text(concat({"GET ", path})), "404 open");
    expect_outcome(http_text("get /livez"), "405 open");
    expect_outcome(http_text("GET /livez?"), "200 open");
    expect_outcome(http_text("POST /livez", "X-HTTP-Method-Override: GET\r\n"), "405 open");
  }

  /// The routes of one path each have their own rights, parameters and body.
  void check_methods() {
    auto route = routes_.new_route();
    for (const std::string method : {"PUT", "GET", "PATCH", "DELETE"}) {
      route.method = method;
      route.access = method == "GET" ? http_access::anybody : http_access::admin;
      route.parameters = {{.name = method, .description = "Is the method.", .choices = {"a"}}};
      const auto line = routes_.add(route);
      const auto request = deliver(http_text(concat({line, "?", method, "=a"}), admin_, "body"));
      node_.expect(request.method == method && request.body == "body",
                   "each method may have a body if its route takes one");
      expect_outcome(http_text(line), method == "GET" ? "200 open" : "401 open");
      expect_outcome(http_text(line + "?other", admin_), method == "GET" ? "200 open" : "400 open");
      expect_outcome(http_text(concat({line, "?", method, "=a&", method, "=aa"}), admin_),
                     "400 open");
      auto without_body = routes_.new_route();
      without_body.method = method;
      without_body.request_body.clear();
      const auto other = routes_.add(without_body);
      expect_outcome(http_text(other, "Content-Length: 0\r\n"), "200 open");
      expect_outcome(http_text(other, "", "x"), "400 ended");
    }
    node_.expect_equal(deliver(http_text("HEAD " + route.path)).method, "HEAD",
                       "the method that a handler sees");
  }

  void check_queries() {
    const auto page = add_route(http_access::anybody, "GET");
    const std::vector<std::pair<std::string, http_fields>> cases{
        {"a=b?c=d", {{"a", "b?c=d"}}},
        {"a=b;c=d", {{"a", "b;c=d"}}},
        {"a=%2541", {{"a", "%41"}}},
        {"a%3Db=c%26d=e", {{"a=b", "c&d=e"}}},
        {"%41+%2b=+%20+", {{"A +", "   "}}},
        {"a=%c3%A4%ff%00", {{"a", std::string("\xc3\xa4\xff\0", 4)}}},
        {"&b=1&a=&b=1&", {{"b", "1"}, {"a", ""}, {"b", "1"}}},
        {"a=b==", {{"a", "b=="}}}};
    for (const auto& [query, parameters] : cases) {
      node_.expect(deliver(http_text(concat({page, "?", query}))).parameters == parameters,
                   "a query is decoded exactly once: " + query);
    }
    for (const auto* query : {"?a=1&b=%", "?%=1", "?a=%+1", "?a=%1&b", "?a=%0x"})
      expect_outcome(http_text(page + query), "400 ended");
  }

  void check_headers() {
    const http_fields sent{{"Host", "localhost"}, {"b", "First"}, {"A", ""}, {"B", "a, b"}};
    const auto request = deliver(http_text(open_, "b: First\r\nA:\r\nB: a, b\r\n"));
    node_.expect(request.headers == sent && request.header("B") == "First",
                 "a handler gets all headers in their order");
    const std::vector<std::pair<std::string, std::string>> cases{
        {"host: localhost", "400 ended"},
        {"Transfer-Encoding: identity", "501 ended"},
        {"Transfer-Encoding: gzip, chunked", "501 ended"},
        {"Transfer-Encoding: chunked, gzip", "501 ended"},
        {"transfer-encoding: gzip\r\nTRANSFER-ENCODING: chunked", "400 ended"},
        {"content-length: 0\r\nTransfer-Encoding: chunked", "400 ended"},
        {"Content-Length: 4294967296000", "413 ended"},
        {"Expect: 100-continued", "417 ended"},
        {"Connection: TE, Close", "200 ended"},
        {"Connection: upgrade\r\nUpgrade: h2c", "200 open"}};
    for (const auto& [header, outcome] : cases)
      expect_outcome(http_text(open_, header + "\r\n"), outcome);
    expect_outcome(open_ + " HTTP/1.0\r\nHost: localhost\r\nHost: localhost\r\n\r\n", "400 ended");
    expect_outcome(open_ + " HTTP/1.1\r\n" + admin_ + "\r\n", "400 ended");
  }

  /// The request id and the trace are taken or assigned independently of each other.
  void check_ids() {
    const std::string zeros(16, '0');
    const std::string half = "0123456789abcdef";
    const std::vector<std::tuple<std::string, bool, std::string, bool>> cases{
        {"18446744073709551615", true, zeros + zeros, false},
        {"4294967296", true, "", false},
        {"0", false, zeros + half, true},
        {"12x", false, half + zeros, true},
        {"", false, half + half, true}};
    for (const auto& [id, takes_id, trace, takes_trace] : cases) {
      const auto request = deliver(http_text(
          open_,
          concat({"X-Request-Id: ", id, "\r\ntraceparent: 00-", trace, "-", half, "-00\r\n"})));
      node_.expect(request.id.value != 0 && (std::to_string(request.id.value) == id) == takes_id &&
                       request.id.value != 12,
                   "a request id is taken exactly if it is a number above 0: " + id);
      node_.expect(
          request.trace != trace_id{} && (to_string(request.trace) == trace) == takes_trace,
          "a trace is taken exactly if it is not empty: " + trace);
    }
    const auto missing = http_text("GET /nowhere");
    const auto socket = routes_.open(missing + missing + http_text("GET /livez") + "GET\r\n\r\n");
    std::set<std::string> ids;
    for (std::size_t index = 0; index < 4; ++index) {
      const auto reply = node_.reply_on(socket, index);
      ids.insert({reply.header("X-Request-Id"), reply.header("traceparent").substr(3, 32)});
    }
    node_.expect(ids.size() == 8, "each request of a connection gets ids of its own");
    routes_.leave_all();
  }

  /// Only the header that the operator has named says who the client is.
  void check_clients() {
    const std::string claims = "X-Forwarded-For: a\r\nX-Real-IP: b\r\nX-Client: Ab, c:1\r\n";
    for (const std::string header : {"x-client", ""}) {
      routes_.configure([&](http_section& settings) { settings.client_header = header; });
      const auto plain = deliver(http_text(open_)).client;
      node_.expect(deliver(http_text(local_, "Forwarded: a\r\n" + admin_)).client == plain &&
                       deliver(http_text(open_), "10.0.0.11").client != plain,
                   "without its header, a client is known by its address");
      log_.take("http_request");
      node_.expect((deliver(http_text(open_, claims)).client == plain) == header.empty(),
                   "a client can name itself only in http.client_header");
      const auto logged = header.empty() ? " client=10.0.0.1 " : " client=Ab, c:1 ";
      node_.expect(log_.take("http_request").find(logged) != std::string::npos,
                   "the log names the client by which a request is limited");
    }
  }

  node_session& node_;
  added_routes routes_;
  log_watch log_;
  const std::string admin_ = "Authorization: Bearer admin\r\n";
  const std::string open_ = add_route(http_access::anybody);
  const std::string local_ = add_route(http_access::local);
};

}  // namespace

void check_http_inputs(node_session& node) { input_checks(node).play(); }

}  // namespace troupe::chaos
