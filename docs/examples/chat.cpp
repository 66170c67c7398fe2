// A chat: each session is a spawned actor, and each room an entity. docs/guides/actors.md explains it.
#include <troupe/actors.hpp>
#include <troupe/node.hpp>

#include <functional>
#include <future>
#include <iostream>
#include <map>
#include <string>

using namespace std::chrono_literals;

// clang-format off
struct session;
struct join { std::string name; troupe::actor_ref<session> member; };
struct say { std::string line; };

struct room {
  using requests = troupe::one_of<join, say, troupe::actor_down>;

  void operator()(const join& message, troupe::call_context& context);
  void operator()(const say& message) const;
  void operator()(const troupe::actor_down& down) {
    const std::string name = members.at(down.key).name;
    members.erase(down.key);
    const bool timed_out = down.reason == troupe::end_reason::finished;
    (*this)(say{name + " has left: " + (timed_out ? "timed out" : "disconnected")});
  }

  std::map<std::string, join> members;  // by the key of the session
};

struct session {
  struct typed { std::string line; };
  struct idle {};
  using requests = troupe::one_of<typed, say, idle>;

  void operator()(const troupe::actor_start&, troupe::call_context& context) const {
    place.send(join{name, troupe::this_actor<session>(context)});
    troupe::timers_of<session>(context).set_timer("idle", timeout, idle{});
  }
  void operator()(const typed& message, troupe::call_context& context) const {
    place.send(say{name + ": " + message.line});
    troupe::timers_of<session>(context).set_timer("idle", timeout, idle{});  // replaces it
  }
  void operator()(const say& message) const { show(message.line); }
  void operator()(const idle&, troupe::call_context& context) const {
    troupe::this_key(context).erase();
  }

  std::string name;
  troupe::actor_ref<room> place;
  std::chrono::milliseconds timeout;
  std::function<void(const std::string&)> show;  // in place of a socket
};

void room::operator()(const join& message, troupe::call_context& context) {
  members[message.member.key()] = message;
  message.member.monitor(troupe::this_actor<room>(context));
  (*this)(say{message.name + " has joined"});
}
void room::operator()(const say& message) const {
  for (const auto& [key, entry] : members) entry.member.send(message);
}

// clang-format on
int main() {
  std::promise<void> bob_has_left;
  troupe::node node;
  const auto sessions = node.add_spawned<session>("sessions");
  const auto lobby = node.add_keyed<room>("rooms").for_key("lobby");

  const auto ann = sessions.spawn("Ann", lobby, 10min, [&](const std::string& line) {
    std::cout << line << '\n';
    if (line.starts_with("Bob has left")) bob_has_left.set_value();
  });
  if (!ann.call(session::typed{"Hello"}, 1min)) return 1;

  const auto bob = sessions.spawn("Bob", lobby, 50ms, [](const std::string&) {});
  if (bob_has_left.get_future().wait_for(1min) != std::future_status::ready) return 1;

  const auto late = bob.call(session::typed{"Still there?"}, 1min);
  if (late || late.error().code != troupe::errc::unavailable) return 1;
  std::cout << "Bob is too late: " << late.error().text << '\n';
}
