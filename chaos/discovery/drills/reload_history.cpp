// After any history of reloads, discovery has the last defaults and limits that the node has accepted.

#include <algorithm>
#include <deque>

#include "chaos/discovery/drills/drills.hpp"

namespace troupe::chaos {

namespace {

class reload_history {
 public:
  explicit reload_history(node_session& node) : node_(node), in_force_(node.settings) {}

  void play() {
    const auto kill_step = node_.rng.below(24);
    for (std::uint64_t step = 0; step < 24; ++step) {
      compare_rates();
      if (step == kill_step)
        kill_ingress();
      else
        reload(random_rates());
    }
    auto unlimited = in_force_;
    unlimited.rate_limit = {};
    apply(unlimited);
    kill_ingress();
    compare_rates();
    for (int step = 0; step < 8; ++step) {
      reload(random_defaults());
      compare_defaults();
      compare_sizes();
    }
    apply(node_.settings);
    node_.wait(node_.settings.supervision.period + 1s);
  }

 private:
  /// A token bucket, as the time at which it is full again.
  struct bucket {
    std::uint64_t client = 0;
    time_point full = {};

    [[nodiscard]] bool has_token(std::uint32_t rate, std::uint32_t burst, time_point now) const {
      return rate == 0 || full <= now + (burst - 1) * (duration(1s) / rate);
    }
    void take(std::uint32_t rate, time_point now) {
      if (rate > 0) full = std::max(full, now) + duration(1s) / rate;
    }
  };

  template <class Value>
  void vary(Value& setting, const std::vector<Value>& values, double probability) {
    if (node_.rng.chance(probability)) setting = values[node_.rng.below(values.size())];
  }

  /// Few keys change at once, so that each of them alone has to be noticed.
  [[nodiscard]] options random_rates() {
    if (node_.rng.chance(0.1)) return node_.settings;
    auto wanted = in_force_;
    auto& limits = wanted.rate_limit;
    vary(limits.per_client, {0, 1, 2}, 0.25);
    vary(limits.total, {0, 0, 1, 4}, 0.2);
    vary(limits.client_burst, {1, 2, 3}, limits.client_burst > 3 ? 0.9 : 0.15);
    vary(limits.total_burst, {2, 5}, limits.total_burst > 5 ? 0.9 : 0.15);
    vary(limits.clients, {1, 100}, 0.15);
    vary(wanted.http.access_log_rate, {5, 20}, 0.5);
    return wanted;
  }

  [[nodiscard]] options random_defaults() {
    auto wanted = node_.rng.chance(0.2) ? node_.settings : in_force_;
    wanted.rate_limit = {};
    vary(wanted.discovery.mode, {"fast", "balanced", "accurate"}, 0.4);
    vary(wanted.discovery.level, {"basic", "standard", "strict", "enterprise"}, 0.4);
    vary(wanted.discovery.deadline, {100ms, 300ms, 500ms}, 0.4);
    vary(wanted.discovery.deadline_limit, {500ms, 700ms, 1min}, 0.4);
    vary(wanted.ingest.group_budget_messages, {16, 17, 100'000}, 0.4);
    vary(wanted.ingest.message_limit_bytes, {64, 65, 65'536}, 0.4);
    vary(wanted.http.body_limit_bytes, {1024, 1025, 1U << 20U}, 0.4);
    return wanted;
  }

  void apply(const options& wanted) {
    node_.expect(static_cast<bool>(node_.reload(wanted)), "a valid reload succeeds");
    node_.wait(0s);
    // New limits begin with full buckets, and those that stay keep theirs.
    if (wanted.rate_limit != in_force_.rate_limit) {
      total_ = {};
      clients_.clear();
    }
    in_force_ = wanted;
  }

  void reload(options wanted) {
    if (node_.rng.chance(0.75)) return apply(wanted);
    if (node_.rng.chance(0.5))
      wanted.http.token_file = "/dev/null/token";
    else
      wanted.ingest.stream_budget_bytes = 1;
    node_.expect(!node_.reload(wanted), "a reload with a defect fails");
  }

  void kill_ingress() {
    // A supervisor would give up after too many deaths in one period.
    node_.wait(node_.settings.supervision.period + 1s);
    node_.world().actors().kill({node_.number(), "gateway/entrance", actor_kind::ingress});
    node_.wait(150ms);
  }

  [[nodiscard]] std::string predict(std::uint64_t client, time_point now) {
    const auto& limits = in_force_.rate_limit;
    const auto found = std::ranges::find(clients_, client, &bucket::client);
    const auto known = found == clients_.end() ? bucket{client} : *found;
    if (found != clients_.end()) clients_.erase(found);
    clients_.push_front(known);
    if (clients_.size() > limits.clients) clients_.pop_back();
    if (!known.has_token(limits.per_client, limits.client_burst, now)) return "rate_limited";
    if (!total_.has_token(limits.total, limits.total_burst, now)) return "overloaded";
    clients_.front().take(limits.per_client, now);
    total_.take(limits.total, now);
    return "served";
  }

  void compare_rates() {
    node_.wait(node_.rng.between(0ms, 400ms));
    // The limits of the start must neither be missing nor come back, so a client goes beyond them.
    const auto& first = node_.settings.rate_limit;
    const auto count = 4 + (first.per_client > 0 ? std::min(2 * first.client_burst, 100U) : 0);
    for (std::uint32_t sent = 0; sent < count; ++sent) {
      if (sent < 4 && node_.rng.chance(0.3)) request_.client = {7001 + node_.rng.below(2)};
      const auto answer = node_.ask(request_);
      node_.expect_equal(*answer.outcome ? "served" : answer.kind(),
                         predict(request_.client.value, answer.sent),
                         "the answer in a random history of reloaded rate limits");
    }
  }

  [[nodiscard]] http_reply post(const std::string& query, const std::string& body) const {
    const auto socket = node_.open(
        http_text("POST /v1/discover" + query, "Content-Type: application/json\r\n", body));
    auto reply = node_.reply_on(socket);
    node_.node().port().leave(socket);
    node_.wait(0s);
    return reply;
  }

  /// The first message is random and has this size.
  [[nodiscard]] std::string body_of(std::size_t messages, std::size_t bytes) {
    auto digits = std::to_string(node_.rng());
    digits.resize(2 * bytes, '0');
    auto body = concat({R"({"messages":[{"hex":")", digits, R"("})"});
    while (--messages > 0) body += R"(,{"hex":"01"})";
    return body + "]}";
  }

  void compare_defaults() {
    const auto& defaults = in_force_.discovery;
    const auto body = body_of(2, 10);
    const auto result_of = [&](const std::string& query) -> nlohmann::json {
      return nlohmann::json::parse(post(query, body).body).at("results").at(0).at("result");
    };
    const auto first = result_of("");
    node_.expect_equal(first.at("mode").get<std::string>(), defaults.mode, "the default mode");
    node_.expect_equal(first.at("budget_ms").get<double>(), in_milliseconds(defaults.deadline),
                       "the default deadline");
    // The level is a part of the key of the cache.
    if (node_.settings.cache.enabled && first.at("partial") == false && !first.contains("fallback"))
      node_.expect(result_of("?level=" + defaults.level).at("from_cache") == true,
                   "a request without a level gets that of the last reload");
    const auto deadline_ms = (node_.rng.chance(0.5) ? 500 : 700) + node_.rng.below(2);
    node_.expect_equal(post("?deadline_ms=" + std::to_string(deadline_ms), body).status,
                       1ms * static_cast<int>(deadline_ms) > defaults.deadline_limit ? 400 : 200,
                       "the status of a request at the limit of deadlines");
  }

  void compare_sizes() {
    const auto expect_status = [&](const std::string& body, bool is_too_large, const char* limit) {
      node_.expect_equal(post("", body).status, is_too_large ? 413 : 200,
                         concat({"the status of a request at the limit of ", limit}));
    };
    const auto extra = 1 + node_.rng.below(2);
    expect_status(body_of(16 + extra, 10), 16 + extra > in_force_.ingest.group_budget_messages,
                  "messages");
    expect_status(body_of(1, 64 + extra), 64 + extra > in_force_.ingest.message_limit_bytes,
                  "a message");
    auto padded = body_of(1, 10);
    padded.resize(1024 + extra, ' ');
    expect_status(padded, padded.size() > in_force_.http.body_limit_bytes, "a body");
  }

  node_session& node_;
  options in_force_;
  discovery_request request_ = [this] {
    auto out = node_.new_cached_request();
    out.client = {7001};
    return out;
  }();
  bucket total_;
  std::deque<bucket> clients_;  // the latest first
};

}  // namespace

void check_reload_history(node_session& node) { reload_history(node).play(); }

}  // namespace troupe::chaos
