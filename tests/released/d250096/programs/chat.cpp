// A chat room: each room and each guest is an actor. docs/guides/actors.md explains it.
#include <troupe/actors.hpp>
#include <troupe/node.hpp>

#include <iostream>
#include <map>
#include <string>

using namespace std::chrono_literals;

// clang-format off
struct guest {
  struct hear { std::string line; };
  struct read {};
  struct quit {};
  using requests = troupe::one_of<hear, read, quit>;

  void operator()(const hear& message) { transcript += message.line + '\n'; }
  std::string operator()(const read&) const { return transcript; }
  void operator()(const quit&, troupe::call_context& context) {
    troupe::this_key(context).erase();
  }

  std::string transcript;
};

struct room {
  struct join { std::string name; troupe::actor_ref<guest> handle; };
  struct say { std::string line; };
  struct left { std::string name; };
  using requests = troupe::one_of<join, say, left>;

  void operator()(const join& message, troupe::call_context& context) {
    guests[message.name] = message.handle;
    message.handle.watch(troupe::this_actor<room>(context), left{message.name});
  }
  std::size_t operator()(const say& message) const {
    for (const auto& [name, handle] : guests) handle.send(guest::hear{message.line});
    return guests.size();
  }
  void operator()(const left& message) {
    guests.erase(message.name);
    (*this)(say{message.name + " has left"});
  }

  std::map<std::string, troupe::actor_ref<guest>> guests;
};
// clang-format on

int main() {
  troupe::node node;
  const auto guests = node.add_keyed<guest>("guests");
  const auto lobby = node.add_keyed<room>("rooms").for_key("lobby");
  const auto ann = guests.new_key();
  const auto bob = guests.new_key();

  lobby.send(room::join{"Ann", ann});
  lobby.send(room::join{"Bob", bob});
  if (!lobby.call(room::say{"Hello"}, 1s) || !bob.call(guest::quit{}, 1s)) return 1;

  const troupe::result<std::size_t> listeners = lobby.call(room::say{"Anyone?"}, 1s);
  const troupe::result<std::string> transcript = ann.call(guest::read{}, 1s);
  if (!listeners || !transcript) return 1;
  std::cout << *transcript << *listeners << " is listening\n";
}
