// What docs/reference/http.md and docs/guides/operations.md promise about the settings of the server, and their reload.

#include <algorithm>
#include <set>

#include "chaos/discovery/drills/added_routes.hpp"
#include "chaos/discovery/drills/drills.hpp"

namespace troupe::chaos {

namespace {

class settings_drill {
 public:
  explicit settings_drill(node_session& node) : node_(node), routes_(node), log_(node) {}

  void play() {
    check_access();
    check_access_log();
    for (const bool is_derived : {false, true}) check_slots(is_derived);
    check_bodies();
    check_buffers();
    check_full_address();
    check_failing_reloads();
    check_reports();
    routes_.configure();
  }

 private:
  static constexpr std::size_t kibibyte = 1024;

  /// One of several values of a header, and what the model needs to know about it.
  template <class Meaning>
  struct choice {
    std::string text;
    Meaning meaning;
  };
  enum class host_kind { loopback, address, listed, unlisted };

  template <class Value>
  [[nodiscard]] Value any_of(const std::vector<Value>& values) {
    return values[node_.rng.below(values.size())];
  }

  void expect_outcome(const socket_ptr& socket, std::string_view expected,
                      std::string_view subject) {
    node_.expect_equal(routes_.outcome_of(socket), expected, concat({"the outcome of ", subject}));
  }

  [[nodiscard]] std::string add_route(http_access access, http_executor executor) {
    auto route = routes_.new_route(executor);
    route.access = access;
    return routes_.add(route);
  }

  void check_access() {
    std::vector<choice<http_access>> targets;
    for (const auto access : {http_access::anybody, http_access::local, http_access::viewer,
                              http_access::operator_, http_access::admin})
      targets.push_back({add_route(access, http_executor::work), access});
    targets.push_back(targets[1]);  // Most rules are about this one.
    for (const std::string names : {"", "node.example, Other.example:1", "*"}) {
      const bool trusts = names.empty() || node_.rng.chance(0.5);
      routes_.configure([&](http_section& settings) {
        settings.allowed_hosts = names;
        settings.trust_loopback = trusts;
      });
      for (int round = 0; round < 50; ++round) check_random_access(any_of(targets), names, trusts);
    }
  }

  void check_random_access(const choice<http_access>& target, const std::string& names,
                           bool trusts_loopback) {
    const auto host = any_of<choice<host_kind>>({{"LOCALHOST:80", host_kind::loopback},
                                                 {"127.9.0.1", host_kind::loopback},
                                                 {"[::1]", host_kind::loopback},
                                                 {"128.0.0.1", host_kind::address},
                                                 {"[::2]:80", host_kind::address},
                                                 {"node.example", host_kind::listed},
                                                 {"other.example:80", host_kind::listed},
                                                 {"localhost.example", host_kind::unlisted}});
    choice<bool> foreign{"", false};
    if (!node_.rng.chance(0.7)) {
      foreign = any_of<choice<bool>>(
          {{concat({"Origin: HTTPS://", host.text, "\r\nSec-Fetch-Site: cross-site\r\n"}), false},
           {concat({"Origin: http://", host.text, "0\r\nSec-Fetch-Dest: document\r\n"}), true},
           {"Origin: null\r\n", true},
           {"Sec-Fetch-Site: same-origin\r\n", false},
           {"Sec-Fetch-Site: cross-site\r\nSec-Fetch-Dest: iframe\r\n", true},
           {"Sec-Fetch-Site: same-site\r\nSec-Fetch-Dest: document\r\n", false}});
    }
    const auto proxy = any_of<std::string>({"", "", "Forwarded: a\r\n", "X-Forwarded-For: a\r\n"});
    const auto token = any_of<choice<std::optional<http_access>>>(
        {{"", {}},
         {"Authorization: Digest admin\r\n", {}},
         {"Authorization: Bearer admin2\r\n", {}},
         {"Authorization: Bearer viewer\r\n", http_access::viewer},
         {"authorization: bearer operator\r\n", http_access::operator_},
         {"Authorization: Bearer admin\r\n", http_access::admin}});

    const bool is_known = host.meaning <= host_kind::address || names == "*" ||
                          (host.meaning == host_kind::listed && !names.empty());
    const bool is_local = trusts_loopback && host.meaning == host_kind::loopback && proxy.empty();
    const bool needs_token =
        target.meaning > (is_local ? http_access::local : http_access::anybody);
    const int status = !is_known || foreign.meaning      ? 403
                       : !needs_token                    ? 200
                       : !token.meaning                  ? 401
                       : *token.meaning < target.meaning ? 403
                                                         : 200;
    const auto text = concat({target.text, " HTTP/1.1\r\nHost: ", host.text, "\r\n", foreign.text,
                              proxy, token.text, "\r\n"});
    const auto socket = routes_.open(text);
    if (status == 200 && socket->responses.empty()) {
      const auto held = routes_.take();
      node_.expect_equal(held.request.user, needs_token ? to_string(*token.meaning) : "",
                         "the user of a request");
      held.respond({});
    }
    expect_outcome(socket, std::to_string(status) + " open", text);
    routes_.leave_all();
  }

  /// Random requests get the lines that a model of the sampling predicts.
  void check_access_log() {
    const auto rate = static_cast<std::uint32_t>(node_.rng.between(1, 3));
    routes_.configure([&](http_section& settings) { settings.access_log_rate = rate; });
    const std::vector<choice<bool>> privileged{
        {add_route(http_access::operator_, http_executor::control), true},
        {add_route(http_access::operator_, http_executor::work), false},
        {add_route(http_access::viewer, http_executor::status), false}};
    node_.wait(1s);
    node_.call("GET /nowhere");  // Its line reports what was skipped earlier.
    log_.take("http_request");
    time_point second_end;
    std::uint32_t written = 0;
    std::uint32_t skipped = 0;
    for (int round = 0; round < 40; ++round) {
      const auto target = any_of(privileged);
      const auto status = any_of<int>({200, 200, 200, 399, 400});
      const auto socket = routes_.open(target.text);
      const auto began = node_.now();
      node_.wait(1ms);
      routes_.write(socket, http_text("", "Authorization: Bearer admin\r\n"));
      const auto edge = second_end - any_of<duration>({0ns, 1ns});
      if (node_.rng.chance(0.2) && edge > node_.now()) node_.wait(edge - node_.now());
      routes_.take().respond({.status = status});
      routes_.leave_all();
      const bool is_sampled = status < 400 && !target.meaning;
      if (is_sampled && node_.now() >= second_end) {
        second_end = node_.now() + 1s;
        written = 0;
      }
      std::string expected;
      if (is_sampled && written++ >= rate) {
        ++skipped;
      } else {
        expected = concat({status < 400 ? "" : "!", "method=POST path=", target.text.substr(5),
                           " status=", std::to_string(status),
                           " duration_us=", std::to_string((node_.now() - began) / 1us),
                           " client=10.0.0.1 user=admin ",
                           skipped > 0 ? "skipped=" + std::to_string(skipped) + " " : "", ";"});
        skipped = 0;
      }
      node_.expect_equal(log_.take("http_request"), expected, "the access log");
    }
  }

  /// Each executor takes three requests, and two of each client. These limits are set, or they follow
  /// from those of connections.
  void check_slots(bool is_derived) {
    routes_.configure([&](http_section& limits) {
      limits.client_header = "X-Client";
      (is_derived ? limits.max_connections : limits.max_requests) = is_derived ? 19 : 3;
      (is_derived ? limits.client_connections : limits.client_requests) = is_derived ? 10 : 2;
    });
    struct open_request {
      std::string line;
      std::string client;
      socket_ptr socket;
      held_request held;
    };
    const auto other = static_cast<http_executor>(node_.rng.between(1, 3));
    const std::vector<std::string> lines{routes_.add(routes_.new_route()),
                                         routes_.add(routes_.new_route(other))};
    std::deque<open_request> open;
    const auto finish = [&] {
      std::swap(open.back(), open[node_.rng.below(open.size())]);
      open.back().held.respond({});
      expect_outcome(open.back().socket, "200 open", "a request within the limits");
      routes_.leave(open.back().socket);
      open.pop_back();
    };
    for (int round = 0; round < 40; ++round) {
      if (!open.empty() && node_.rng.chance(0.3)) finish();
      const auto line = any_of(lines);
      const auto client = any_of<std::string>({"10.0.0.1", "10.0.0.2"});
      const auto socket =
          node_.rng.chance(0.5)
              ? routes_.open(http_text(line), client)
              : routes_.open(http_text(line, concat({"X-Client: ", client, "\r\n"})), "10.0.0.8");
      const auto total = std::ranges::count(open, line, &open_request::line);
      const auto own = std::ranges::count_if(
          open, [&](const auto& each) { return each.line == line && each.client == client; });
      const bool is_accepted = own < 2 && total < 3;
      expect_outcome(socket,
                     is_accepted ? "open"
                     : own >= 2  ? "429 open"
                                 : "503 open",
                     "a request at the limits of its executor");
      node_.expect_equal(routes_.take_overloads(), is_accepted ? 0 : 1, "the number of overloads");
      if (!is_accepted) {
        routes_.leave(socket);
        continue;
      }
      open.push_back({line, client, socket, routes_.take()});
      for (const auto& each : open) {
        node_.expect((each.client == client) ==
                         (each.held.request.client == open.back().held.request.client),
                     "handlers can tell their clients apart");
      }
    }
    while (!open.empty()) finish();
    routes_.leave_all();
  }

  void check_bodies() {
    routes_.configure([](http_section& limits) {
      limits.buffer_bytes = 1024 * kibibyte;
      limits.body_limit_bytes = 512 * kibibyte;
    });
    const std::string largest(512 * kibibyte, 'a');
    const auto in_chunks =
        http_text(work_, "Transfer-Encoding: chunked\r\n") + "80000\r\n" + largest;
    expect_outcome(routes_.open(in_chunks + "\r\n1\r\na\r\n0\r\n\r\n"), "413 ended",
                   "chunks above the limit of a body");
    routes_.open(in_chunks + "\r\n0\r\n\r\n");
    const auto first = routes_.take();
    // Bodies at handlers may take three quarters of the buffers.
    expect_outcome(routes_.open(http_text(work_, "", largest.substr(256 * kibibyte - 1))),
                   "503 open", "a body above the limit of all bodies");
    routes_.open(http_text(work_, "", largest.substr(256 * kibibyte)));
    const auto second = routes_.take();
    node_.expect_equal(node_.metrics().sum("troupe_http_buffered_bytes"), 768 * kibibyte,
                       "the number of bytes at handlers");
    node_.expect_equal(routes_.take_overloads(), 1, "the number of overloads by bodies");
    first.respond({});
    second.respond({});
    routes_.leave_all();
  }

  void check_buffers() {
    const auto evictions = [&] {
      return node_.metrics().sum("troupe_http_dropped_connections_total", "evicted");
    };
    const auto earlier = evictions();
    const auto upload = [&](std::size_t bytes) {
      auto text = http_text(work_, "Content-Length: 524288\r\n");
      text.resize(bytes, 'a');
      return routes_.open(text);
    };
    const auto idle = routes_.open("");
    const auto small = upload(300 * kibibyte);
    const auto large = upload(400 * kibibyte);
    const auto last = upload(324 * kibibyte);
    expect_outcome(large, "open", "the largest upload when the buffers are full");
    routes_.write(last, "a");
    expect_outcome(large, "503 ended", "the largest upload one byte later");
    node_.expect(routes_.take_overloads() == 1 && evictions() == earlier + 1,
                 "an upload that is ended is counted as an overload and as an eviction");

    const auto deaf = routes_.open(http_text(work_));
    deaf->reads = false;
    routes_.take().respond({.body = std::string(1024 * kibibyte, 'a')});
    expect_outcome(deaf, "200 open", "a response that is larger than the buffers");
    node_.expect(small->ended && last->ended && routes_.take_overloads() == 2,
                 "uploads give way to a response");
    expect_outcome(idle, "open", "a connection without bytes when the buffers are full");
    routes_.write(idle, http_text("GET /livez"));
    expect_outcome(deaf, "200 closed", "a response that is not read when others need the buffers");
    expect_outcome(idle, "200 open", "a probe when the buffers are full");
    routes_.leave_all();
  }

  /// Connections at handlers never give way, and the event loop has no limit of requests.
  void check_full_address() {
    routes_.configure([](http_section& limits) { limits.client_connections = 4; });
    const auto text = http_text(routes_.add(routes_.new_route(http_executor::event_loop)));
    const auto reading = routes_.open(http_text(work_, "Content-Length: 1\r\n"));
    std::vector<held_request> held;
    for (int count = 0; count < 4; ++count) {
      expect_outcome(reading, "open", "an upload below the limit of its address");
      node_.wait(1us);
      routes_.open(text);
      held.push_back(routes_.take());
    }
    expect_outcome(reading, "503 closed", "an upload above the limit of its address");
    node_.expect_equal(routes_.take_overloads(), 1, "the number of overloads by connections");
    expect_outcome(routes_.open(text), "closed", "a connection for which no other can give way");
    for (const auto& each : held) each.respond({});
    routes_.leave_all();
    routes_.configure();
  }

  /// Whatever makes a reload fail, nothing else of it may be in force afterwards.
  void check_failing_reloads() {
    const std::vector<std::function<void(options&)>> defects{
        [](options& wanted) { wanted.http.buffer_bytes = 2 * wanted.http.body_limit_bytes - 1; },
        [](options& wanted) { wanted.http.token_file = "/dev/null/token"; },
        [](options& wanted) { wanted.http.key_file = "/dev/null/key"; },
        [](options& wanted) { wanted.http.max_connections = 15; },
        [](options& wanted) { wanted.log.level = "loud"; }};
    for (const auto& add_defect : defects) {
      auto wanted = node_.settings;
      wanted.http.trust_loopback = false;
      wanted.discovery.deadline_limit = 500ms;
      wanted.objectives.clear();
      add_defect(wanted);
      log_.take("reloaded");
      node_.expect(!node_.reload(wanted) && log_.take("reload_failed").starts_with("!reason=") &&
                       log_.take("reloaded").empty(),
                   "a reload with a defect fails, and the log says so");
      const auto socket = routes_.open(discovery_text(node_.rng, "?deadline_ms=501"));
      node_.expect_equal(node_.reply_on(socket).status, 200, "the status after a failed reload");
      routes_.leave_all();
      const auto report = node_.reload(node_.settings);
      node_.expect(report && report->changed.empty(), "a reload that failed has changed nothing");
    }
  }

  /// A change is reported once. One that needs a restart is reported until then.
  void check_reports() {
    struct change {
      std::string key;
      bool applies;
      std::function<void(options&)> make;
    };
    const std::vector<change> changes{
        {"log.level", true, [](options& wanted) { wanted.log.level = "error"; }},
        {"log.waiting_lines", false, [](options& wanted) { ++wanted.log.waiting_lines; }},
        {"http.idle_time", true, [](options& wanted) { wanted.http.idle_time += 1s; }},
        {"http.threads", false, [](options& wanted) { ++wanted.http.threads; }},
        {"http.address", false, [](options& wanted) { wanted.http.address = "10.0.0.7"; }},
        {"http.certificate_file", false,
         [](options& wanted) { wanted.http.certificate_file = "a"; }},
        {"discovery.deadline", true, [](options& wanted) { wanted.discovery.deadline += 1ms; }},
        {"discovery.coordinators", false, [](options& wanted) { ++wanted.discovery.coordinators; }},
        {"cache.shards", false, [](options& wanted) { ++wanted.cache.shards; }},
        {"services", false, [](options& wanted) {
           wanted.services = {{"a", "concurrent", "2"}};
         }}};
    const auto keys_of = [](const std::vector<std::string>& lines) {
      std::set<std::string> keys;
      for (const auto& line : lines) keys.insert(line.substr(0, line.find(':')));
      return join(keys, " ");
    };
    std::set<std::string> in_force;
    for (int round = 0; round < 4; ++round) {
      auto wanted = node_.settings;
      std::vector<std::string> changed, pending;
      for (const auto& [key, applies, make] : changes) {
        const bool is_wanted = node_.rng.chance(0.5);
        if (is_wanted) make(wanted);
        if (is_wanted && !applies) pending.push_back(key);
        if (applies && (is_wanted ? in_force.insert(key).second : in_force.erase(key) > 0))
          changed.push_back(key);
      }
      for (const auto* event : {"reloaded", "setting_changed", "restart_needed"}) log_.take(event);
      const auto report = node_.reload(wanted);
      node_.expect(static_cast<bool>(report), "a reload with valid settings succeeds");
      node_.expect_equal(keys_of(report->changed), keys_of(changed), "the list of changes");
      node_.expect_equal(keys_of(report->needs_restart), keys_of(pending),
                         "the list of changes that need a restart");
      node_.expect(
          log_.take("reloaded") == concat({"changes=", std::to_string(changed.size()), " ;"}) &&
              std::ranges::count(log_.take("setting_changed"), '!') == std::ssize(changed) &&
              std::ranges::count(log_.take("restart_needed"), '!') == std::ssize(pending),
          "the log has each change of a reload");
    }
  }

  node_session& node_;
  added_routes routes_;
  log_watch log_;
  const std::string work_ = routes_.add(routes_.new_route());
};

}  // namespace

void drill_http_settings(node_session& node) { settings_drill(node).play(); }

}  // namespace troupe::chaos
