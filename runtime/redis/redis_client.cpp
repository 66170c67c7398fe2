#include "runtime/redis/redis_client.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <utility>

namespace troupe::cache {

namespace {

using reply_type = redis_reply::kind;

// The number of keys that one step of a SCAN looks at.
constexpr const char* scan_step = "500";

// Returns why no call can succeed on a connection with this reply, or an empty text.
std::string server_problem(const redis_reply& reply) {
  if (reply.type != reply_type::error) return {};
  const std::string code = reply.text.substr(0, reply.text.find(' '));
  if (code == "READONLY" || code == "MASTERDOWN")
    return code + ": it is a replica; cache.redis_address must lead to the primary";
  if (code == "MOVED" || code == "ASK" || code == "CROSSSLOT" || code == "CLUSTERDOWN")
    return code + ": it is part of a Redis Cluster; the cache needs a server without cluster mode";
  return {};
}

}  // namespace

std::string redis_client::key_prefix(std::optional<std::uint64_t> model_version) const {
  auto out = options_.key_prefix;
  if (model_version) out.append(hex_number(*model_version, 16)).append(":");
  return out;
}

std::string redis_client::redis_key(std::uint64_t model_version, const content_hash& key) const {
  return key_prefix(model_version).append(to_string(key));
}

void redis_client::tick(time_point now) {
  if (phase_ == phase::ready || now < due_) return;
  if (phase_ == phase::handshake) return disconnect("it does not let us in", now);
  connect(now);
}

std::optional<time_point> redis_client::next_due() const {
  if (phase_ == phase::ready) return std::nullopt;
  return due_;
}

std::optional<redis_client::action> redis_client::next_action() {
  if (actions_.empty()) return std::nullopt;
  std::optional<action> next = std::move(actions_.front());
  actions_.pop_front();
  return next;
}

void redis_client::connect(time_point now) {
  phase_ = phase::handshake;
  due_ = now + options_.connect_timeout;
  actions_.emplace_back(open_socket{});
  if (!options_.user.empty()) {
    send({step::auth}, {"AUTH", options_.user, options_.password});
  } else if (!options_.password.empty()) {
    send({step::auth}, {"AUTH", options_.password});
  }
  // No entry has these keys. A replica rejects any write, and a cluster keys of two slots.
  if (doubts_server_)
    send({step::trial_write}, {"UNLINK", options_.key_prefix + "{a}", options_.key_prefix + "{b}"});
  send({step::first_ping}, {"PING"});
}

void redis_client::disconnect(const std::string& reason, time_point now) {
  if (phase_ == phase::disconnected) return;
  phase_ = phase::disconnected;
  expected_replies_.clear();
  calls_.clear();
  const auto pause = std::min(options_.reconnect_base * (1U << std::min(connect_attempts_, 16U)),
                              options_.reconnect_max);
  ++connect_attempts_;
  due_ = now + pause;
  actions_.emplace_back(close_socket{});
  // A rejected password explains whatever follows it.
  actions_.emplace_back(
      store_reply{.type = store_reply::kind::down,
                  .reason = concat({options_.address, ":", std::to_string(options_.port), ": ",
                                    auth_error_.empty() ? reason : auth_error_})});
  auth_error_.clear();
}

void redis_client::submit(std::uint64_t call, const store_io::command& request) {
  if (phase_ != phase::ready) return finish({.call = call, .type = store_reply::kind::lost});
  auto& opened = calls_[call];
  if (const auto* get = std::get_if<store_get>(&request)) {
    const auto key = redis_key(get->model_version, get->key);
    send({step::get, call}, {"GET", key});
    send({step::pttl, call}, {"PTTL", key});
  } else if (const auto* put = std::get_if<store_put>(&request)) {
    const auto ttl_ms = std::chrono::duration_cast<std::chrono::milliseconds>(put->ttl).count();
    // An initializer list would copy the value twice.
    redis_command command{"SET", redis_key(put->model_version, put->key), "", "PX",
                          std::to_string(std::max<std::int64_t>(1, ttl_ms))};
    command[2] = *put->bytes;
    send({step::set, call}, std::move(command));
  } else if (const auto& forget = std::get<store_forget>(request); forget.key) {
    send({step::unlink, call}, {"UNLINK", redis_key(forget.model_version.value(), *forget.key)});
    send({step::last_ping, call}, {"PING"});
  } else {
    opened.pattern = key_prefix(forget.model_version).append("*");
    scan(call, "0");
  }
}

void redis_client::send(expected_reply expected, redis_command command) {
  expected_replies_.push_back(expected);
  actions_.emplace_back(std::move(command));
}

void redis_client::scan(std::uint64_t call, std::string cursor) {
  send({step::scan, call},
       {"SCAN", std::move(cursor), "MATCH", calls_.at(call).pattern, "COUNT", scan_step});
}

void redis_client::finish(store_reply reply) {
  calls_.erase(reply.call);
  actions_.emplace_back(std::move(reply));
}

void redis_client::fail(std::uint64_t call, const redis_reply& reply) {
  auto& failure = calls_.at(call).failure;
  if (!failure) failure = reply.type == reply_type::error ? reply.text : "an unexpected reply";
}

// Ends the call with this reply, unless one of its commands has failed.
void redis_client::conclude(store_reply reply) {
  const auto& failure = calls_.at(reply.call).failure;
  if (!failure) return finish(std::move(reply));
  finish({.call = reply.call, .type = store_reply::kind::rejected, .reason = *failure});
}

void redis_client::handle_partial_reply(std::uint64_t bytes, time_point now) {
  if (bytes > options_.reply_limit_bytes)
    disconnect("its reply is longer than any answer of ours", now);
}

void redis_client::handle_reply(redis_reply reply, time_point now) {
  if (expected_replies_.empty()) return disconnect("it answers what nobody asked for", now);
  const auto [command, call] = expected_replies_.front();
  expected_replies_.pop_front();
  if (const std::string problem = server_problem(reply); !problem.empty()) {
    doubts_server_ = true;
    return disconnect(problem, now);
  }
  switch (command) {
    case step::auth: return handle_auth(reply, now);
    case step::trial_write: return;
    case step::first_ping: return handle_first_ping(reply, now);
    case step::get: return handle_value(call, std::move(reply));
    case step::pttl: return handle_ttl(call, reply);
    case step::set:
      if (reply.type != reply_type::status) fail(call, reply);
      return conclude({.call = call, .type = store_reply::kind::done});
    case step::scan: return handle_scan(call, std::move(reply));
    case step::unlink:
      if (reply.type != reply_type::integer) fail(call, reply);
      return;
    case step::last_ping: return conclude({.call = call, .type = store_reply::kind::done});
  }
}

void redis_client::handle_auth(const redis_reply& reply, time_point now) {
  if (reply.type != reply_type::error) return;
  if (options_.user.empty()) {
    auth_error_ = "it refuses the password of cache.redis_password_file: " + reply.text;
  } else {  // The server might go on with the rights of its default user.
    disconnect("it refuses cache.redis_user with cache.redis_password_file: " + reply.text, now);
  }
}

void redis_client::handle_first_ping(const redis_reply& reply, time_point now) {
  if (reply.type != reply_type::status || reply.text != "PONG")
    return disconnect(reply.type == reply_type::error ? reply.text : "it is no Redis", now);
  phase_ = phase::ready;
  connect_attempts_ = 0;
  auth_error_.clear();  // A server that needs no password rejects AUTH and serves anyway.
  actions_.emplace_back(store_reply{.type = store_reply::kind::up});
}

void redis_client::handle_value(std::uint64_t call, redis_reply reply) {
  if (reply.type == reply_type::string) {
    calls_.at(call).bytes = std::make_shared<const std::string>(std::move(reply.text));
  } else if (reply.type != reply_type::nil) {
    fail(call, reply);  // The key has another type, or the permission is missing.
  }
}

void redis_client::handle_ttl(std::uint64_t call, const redis_reply& reply) {
  if (reply.type != reply_type::integer) fail(call, reply);
  // The reply is negative if the key has expired since the GET, or if it never expires.
  conclude({.call = call,
            .type = store_reply::kind::value,
            .bytes = std::move(calls_.at(call).bytes),
            .ttl = std::chrono::milliseconds(std::max<std::int64_t>(0, reply.integer))});
}

void redis_client::handle_scan(std::uint64_t call, redis_reply reply) {
  const bool is_valid = reply.type == reply_type::array && reply.elements.size() == 2 &&
                        reply.elements[0].type == reply_type::string &&
                        reply.elements[1].type == reply_type::array;
  if (!is_valid) {
    fail(call, reply);
    return conclude({.call = call});
  }
  redis_command words{"UNLINK"};
  for (auto& key : reply.elements[1].elements) {
    if (key.type == reply_type::string) words.push_back(std::move(key.text));
  }
  const auto& cursor = reply.elements[0].text;
  open_call& forget = calls_.at(call);
  // That a replica has no entries says nothing about the primary, and only a write shows that it is one.
  if (cursor == "0" && words.size() == 1 && !forget.has_unlinked) words.push_back(forget.pattern);
  if (words.size() > 1) {
    forget.has_unlinked = true;
    send({step::unlink, call}, std::move(words));
  }
  if (cursor != "0") return scan(call, cursor);
  // The reply to this command arrives after that of the last UNLINK.
  send({step::last_ping, call}, {"PING"});
}

}  // namespace troupe::cache
