// What the client of Redis promises for any history of calls, replies and broken connections.

#include <troupe/support/hex.hpp>

#include <algorithm>
#include <array>
#include <deque>
#include <set>

#include "chaos/discovery/drills/drills.hpp"
#include "chaos/discovery/simulator/modelled_redis.hpp"

namespace troupe::chaos {

namespace {

/// Plays the socket and the clock of one `redis_client`, and predicts each of its actions.
class redis_history {
 public:
  explicit redis_history(seeded_rng& random)
      : rng_(random),
        options_{.password = rng_.chance(0.6) ? "secret" : "",
                 .connect_timeout = rng_.between(1ms, 2s),
                 .reconnect_base = rng_.between(1us, 100ms),
                 .reconnect_max = rng_.between(50ms, 10s),
                 .reply_limit_bytes = rng_.below(10'000)},
        client_(options_),
        server_(rng_.chance(0.7) ? options_.password : "", 1 + rng_.below(4000)) {}

  void play() {
    // The pause must not overflow during a long outage.
    const auto failed_attempts = rng_.chance(0.2) ? 70 : 0;
    for (int attempt = 0; attempt < failed_attempts; ++attempt) {
      reach_due_time();
      break_connection();
    }
    for (int step = 0; step < 400; ++step) {
      const auto choice = rng_.uniform();
      if (choice < 0.015) {
        break_connection();
      } else if (choice < 0.25) {
        submit();
      } else if (phase_ == phase::disconnected || (phase_ == phase::handshake && choice < 0.35)) {
        reach_due_time();
      } else if (!commands_.empty()) {
        reply();
      }
      expect(client_.open_calls() == calls_.size(), "holds the open calls and no others");
    }
  }

 private:
  using reply_type = cache::redis_reply::kind;
  using kind = store_reply::kind;
  enum class phase : std::uint8_t { disconnected, handshake, ready };

  struct open_call {
    store_io::command request;
    std::size_t open_commands = 0;
    bool failed = false;
    std::optional<std::string> value = {};
    duration ttl{0};
    std::set<std::string> doomed_keys = {};  // They existed when a forget began.
  };

  static void expect(bool holds, std::string_view rule) {
    if (!holds) node_session::expect(false, concat({"the client of Redis ", rule}));
  }

  static bool has_model(const std::string& key, std::optional<std::uint64_t> version) {
    return key.starts_with("troupe:") &&
           (!version || key.find(concat({":", hex_number(*version, 16), ":"})) != key.npos);
  }

  template <class Action>
  Action take(std::string_view rule) {
    auto action = client_.next_action();
    expect(action && std::holds_alternative<Action>(*action), rule);
    return std::get<Action>(*std::move(action));
  }

  void expect_rest() {
    expect(!client_.next_action(), "does nothing without a cause");
    expect(client_.next_due() == due_, "knows the end of its pause or of its handshake");
  }

  void reach_due_time() {
    if (due_ && *due_ > now_) {
      client_.tick(*due_ - 1ns);
      expect_rest();
      now_ = *due_ + (rng_.chance(0.5) ? 0ns : rng_.between(0ms, 100ms));
    }
    client_.tick(now_);
    if (phase_ == phase::handshake) return expect_down("it does not let us in");
    take<cache::redis_client::open_socket>("connects when its pause is over");
    phase_ = phase::handshake;
    due_ = now_ + options_.connect_timeout;
    if (!options_.password.empty()) commands_.push_back({0, {"AUTH", options_.password}});
    commands_.push_back({0, {"PING"}});
    for (const auto& [call, command] : commands_)
      expect(take<cache::redis_command>("greets") == command, "sends its password and a PING");
    expect_rest();
  }

  void expect_down(const std::string& reason) {
    take<cache::redis_client::close_socket>("closes its socket because " + reason);
    const auto down = take<store_reply>("reports a disconnect");
    expect(down.type == kind::down && down.call == 0, "reports a disconnect");
    node_session::expect_equal(down.reason,
                               "127.0.0.1:6379: " + std::exchange(auth_error_, {}).value_or(reason),
                               "the reason of a disconnect from Redis");
    const auto pause = options_.reconnect_base * (1 << std::min(failures_++, 16));
    due_ = now_ + std::min(pause, options_.reconnect_max);
    phase_ = phase::disconnected;
    is_authenticated_ = false;
    commands_.clear();
    calls_.clear();
    expect_rest();
  }

  void break_connection() {
    client_.handle_partial_reply(options_.reply_limit_bytes, now_);
    expect(!client_.next_action(), "accepts a reply up to its limit");
    std::string reason = "Connection reset by peer";
    const auto choice = rng_.below(4);
    if (choice == 0) {
      client_.drop(now_);
      reason = "it does not answer";
    } else if (choice == 1) {
      client_.handle_partial_reply(options_.reply_limit_bytes + 1, now_);
      reason = "its reply is longer than any answer of ours";
    } else if (choice == 2 && commands_.empty()) {
      client_.handle_reply({}, now_);
      reason = "it answers what nobody asked for";
    } else {
      client_.disconnect(reason, now_);
    }
    if (phase_ != phase::disconnected) return expect_down(reason);
    expect(!client_.next_action(), "reports a disconnect once");
  }

  store_io::command random_request() {
    constexpr std::array<std::uint64_t, 4> versions{0, 1, 0x10, 0xf000000000000001};
    const auto version = versions[rng_.below(versions.size())];
    const content_hash key{rng_.below(2), rng_.below(2)};
    if (rng_.chance(0.15))
      return store_forget{rng_.chance(0.3) ? std::nullopt : std::optional(version)};
    if (rng_.chance(0.5)) return store_get{key, version};
    // A value may be empty, and may contain zero bytes.
    const auto bytes = std::string(rng_.below(3), static_cast<char>(rng_.below(4)));
    return store_put{.key = key,
                     .model_version = version,
                     .bytes = std::make_shared<const std::string>(bytes),
                     .ttl = rng_.between(0ms, rng_.chance(0.4) ? duration(30ms) : 1000h)};
  }

  void submit() {
    const auto request = random_request();
    client_.submit(++last_call_, request);
    if (phase_ != phase::ready) {
      const auto lost = take<store_reply>("sends no call before its handshake has ended");
      return expect(lost.type == kind::lost && lost.call == last_call_, "reports a lost call");
    }
    auto& call = calls_[last_call_] = {request};
    if (const auto* forget = std::get_if<store_forget>(&request)) {
      for (const auto& key : written_keys_) {
        if (has_model(key, forget->model_version)) call.doomed_keys.insert(key);
      }
    }
    collect_actions(last_call_);
  }

  void reply() {
    now_ += rng_.between(0ms, rng_.chance(0.2) ? 10ms : 1ms);
    const auto [number, command] = std::move(commands_.front());
    commands_.pop_front();
    if (phase_ == phase::handshake) return reply_to_handshake(command);
    auto& call = calls_.at(number);
    --call.open_commands;
    const bool fails = command[0] != "PING" && rng_.chance(0.06);
    const auto response =
        fails ? wrong_reply(command[0]) : server_.execute(command, is_authenticated_, now_);
    expect(fails || response.type != reply_type::error, "sends commands that Redis knows");
    call.failed = call.failed || fails;
    if (!fails) note_command(call, command, response);
    client_.tick(now_);
    client_.handle_reply(response, now_);
    collect_actions(number);
  }

  cache::redis_reply wrong_reply(const std::string& name) {
    const cache::redis_reply cursor{.type = reply_type::string, .text = "0"};
    const cache::redis_reply list{.type = reply_type::array};
    const cache::redis_reply number{.type = reply_type::integer};
    const std::array<std::vector<cache::redis_reply>, 4> malformed{
        {{cursor}, {cursor, list, list}, {number, list}, {cursor, number}}};
    if (rng_.chance(0.5)) return modelled_redis::error_reply("OOM");
    if (name != "GET" && rng_.chance(0.3)) return {};
    return {.type = reply_type::array, .elements = malformed[rng_.below(malformed.size())]};
  }

  void reply_to_handshake(const cache::redis_command& command) {
    const bool is_auth = command[0] == "AUTH";
    const std::array<cache::redis_reply, 4> wrong{{{reply_type::error, "LOADING"},
                                                   {reply_type::error, "PONG"},
                                                   {reply_type::status, "OK"},
                                                   {reply_type::string, "PONG"}}};
    const bool fails = rng_.chance(0.2);
    const auto response = fails ? wrong[rng_.below(is_auth ? 1 : wrong.size())]
                                : server_.execute(command, is_authenticated_, now_);
    const bool is_error = response.type == reply_type::error;
    client_.handle_reply(response, now_);
    if (is_auth) {
      if (is_error)
        auth_error_ = "it refuses the password of cache.redis_password_file: " + response.text;
      return expect_rest();
    }
    if (fails || is_error) return expect_down(is_error ? response.text : "it is no Redis");
    const auto up = take<store_reply>("reports the end of its handshake");
    expect(up.type == kind::up && up.call == 0, "is up after a PONG");
    phase_ = phase::ready;
    due_.reset();
    auth_error_.reset();
    failures_ = 0;
    expect_rest();
  }

  /// Checks a command that the server has executed, and notes what it means for the calls.
  void note_command(open_call& call, const cache::redis_command& command,
                    const cache::redis_reply& response) {
    const auto expect_key = [&](const auto& request) {
      expect(has_model(command[1], request.model_version) &&
                 command[1].ends_with(concat({":", to_string(request.key)})),
             "names the model version and the key of a call");
    };
    if (const auto* get = std::get_if<store_get>(&call.request)) {
      expect_key(*get);
      if (response.type == reply_type::string) call.value = response.text;
      call.ttl = std::chrono::milliseconds(std::max<std::int64_t>(response.integer, 0));
    } else if (const auto* put = std::get_if<store_put>(&call.request)) {
      expect_key(*put);
      expect(command[0] == "SET" && command[2] == *put->bytes &&
                 std::stoll(command[4]) == std::max<std::int64_t>(put->ttl / 1ms, 1),
             "stores a value for its whole milliseconds, and at least for one");
      written_keys_.insert(command[1]);
      for (auto& [number, other] : calls_) other.doomed_keys.erase(command[1]);
    } else if (command[0] == "SCAN") {
      expect(command[3].starts_with("troupe:"), "leaves the keys of other programs alone");
    } else {
      for (std::size_t index = 1; index < command.size(); ++index) {
        expect(has_model(command[index], std::get<store_forget>(call.request).model_version),
               "deletes no key of another model version");
      }
    }
  }

  /// Takes what the client does for this call. The call ends with the reply to its last command.
  void collect_actions(std::uint64_t number) {
    auto& call = calls_.at(number);
    while (auto action = client_.next_action()) {
      if (const auto* outcome = std::get_if<store_reply>(&*action)) {
        expect(outcome->call == number && call.open_commands == 0,
               "ends a call when all its commands have their replies");
        check_outcome(call, *outcome);
        calls_.erase(number);
        return expect_rest();
      }
      expect(std::holds_alternative<cache::redis_command>(*action), "keeps a working connection");
      commands_.emplace_back(number, std::get<cache::redis_command>(*std::move(action)));
      ++call.open_commands;
    }
    expect(call.open_commands > 0, "ends each call");
  }

  void check_outcome(const open_call& call, const store_reply& outcome) const {
    const bool is_get = std::holds_alternative<store_get>(call.request);
    expect(outcome.type == (call.failed ? kind::rejected
                            : is_get    ? kind::value
                                        : kind::done),
           "rejects exactly the calls of which a command has failed");
    if (call.failed) return expect(!outcome.bytes, "returns no value with a rejection");
    expect((outcome.bytes ? std::optional(*outcome.bytes) : std::nullopt) == call.value &&
               outcome.ttl == call.ttl,
           "returns the value of a key and the time that it has left");
    for (const auto& key : call.doomed_keys)
      expect(!server_.contains(key, now_), "has deleted all keys when a forget is done");
  }

  seeded_rng& rng_;
  const cache::redis_options options_;
  cache::redis_client client_;
  modelled_redis server_;
  bool is_authenticated_ = false;
  time_point now_ = simulation::origin;
  phase phase_ = phase::disconnected;
  std::optional<time_point> due_;
  int failures_ = 0;  // since the last good handshake
  std::optional<std::string> auth_error_;
  std::deque<std::pair<std::uint64_t, cache::redis_command>> commands_;  // with their calls
  std::map<std::uint64_t, open_call> calls_;
  std::uint64_t last_call_ = 0;
  std::set<std::string> written_keys_;
};

}  // namespace

void check_redis_client(seeded_rng& random) {
  for (int round = 0; round < 10; ++round) redis_history(random).play();
}

}  // namespace troupe::chaos
