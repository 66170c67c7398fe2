// A member of a cluster that is also a CAF node: caf_test_member KEY=VALUE...
// It removes each service that a line of its input names, and ends with the input.

#include <troupe/actors.hpp>
#include <troupe/caf_node.hpp>
#include <troupe/cluster.hpp>
#include <troupe/load_options.hpp>

#include <google/protobuf/wrappers.pb.h>

#include <iostream>

#include "tests/runtime/bridge/numbered_sends.hpp"

namespace trial {

/// It is a Protobuf message for the cluster, and these atoms and an `int` for CAF.
template <class... Atom>
struct number {
  [[nodiscard]] google::protobuf::Int32Value to_proto() const {
    google::protobuf::Int32Value out;
    out.set_value(value);
    return out;
  }
  static number from_proto(const google::protobuf::Int32Value& message) {
    return {message.value()};
  }
  [[nodiscard]] std::tuple<Atom..., int> to_caf() const { return {Atom()..., value}; }
  static number from_caf(Atom... /*atoms*/, int its_value) { return {its_value}; }

  int value = 0;
};
using amount = number<>;

using counters_actor =
    caf::typed_actor<caf::replies_to<std::string, caf::add_atom, int>::with<int>>;

struct counter {
  amount operator()(const number<caf::add_atom>& added) { return {total.value += added.value}; }
  [[nodiscard]] amount save() const { return total; }
  void restore(const amount& saved) { total = saved; }

  amount total;
};

struct session {
  int operator()(const caf::close_atom& /*request*/, troupe::call_context& context) const {
    troupe::this_key(context).erase();
    return 0;
  }
};

/// The actor of plain_peer.cpp.
struct office {
  using requests = troupe::one_of<int, std::string>;

  int operator()(const int&) const;
  void operator()(const std::string&) const;
};

struct desk {
  using requests = troupe::one_of<int, std::string, caf::get_atom, caf::open_atom,
                                  caf::subscribe_atom, std::tuple<caf::put_atom, std::string>>;

  troupe::task<int> operator()(const int& value) const { co_return co_await remote.call(value); }
  void operator()(const std::string& news) { heard = news; }
  std::string operator()(const caf::get_atom& /*request*/) const { return heard; }
  caf::actor operator()(const caf::open_atom& /*request*/) const {
    return joined.handle_of(sessions.spawn());
  }
  int operator()(const caf::subscribe_atom& /*request*/, troupe::call_context& context) const {
    const auto notice = [](const troupe::actor_down& down) {
      return down.key + " " + std::string(to_string(down.reason));
    };
    return remote.monitor(troupe::this_actor<desk>(context), notice) ? 1 : 0;
  }
  int operator()(const std::tuple<caf::put_atom, std::string>& note) const {
    return remote.send(std::get<1>(note)) ? 1 : 0;
  }

  troupe::caf_node joined;
  troupe::actor_ref<office> remote;
  troupe::keyed_service<session> sessions;
  std::string heard = {};
};

}  // namespace trial

int main(int argc, char** argv) try {
  using namespace trial;
  const std::vector<troupe::module_definition> modules{troupe::caf_module()};
  troupe::config_request request;
  request.modules = modules;
  for (const std::string& word : std::vector<std::string>(argv + 1, argv + argc))
    request.overrides.emplace_back(word.substr(0, word.find('=')), word.substr(word.find('=') + 1));
  const auto loaded = troupe::load_options(request);
  if (!loaded) throw std::invalid_argument(loaded.error().text);
  troupe::cluster_node node(loaded->values, modules);
  const troupe::caf_node joined = node.find_module<troupe::caf_node>();

  node.add_keyed<counter>("counters", {.recovery = troupe::key_recovery::store});
  joined.publish<counters_actor>(node.keys_of<counter>("counters"), 7100);

  desk first{joined, joined.actor<office>("office"), node.add_spawned<session>("sessions")};
  const auto desks =
      node.group::add_keyed<desk>("desks", {}, [first](const std::string&) { return first; });
  joined.publish(desks.for_key("front"), 7101);
  joined.subscribe("news@groups", desks.for_key("front"));

  const troupe::test::numbered_sends handler;
  const auto take = [handler](const int& number) {
    handler(number);
    return handler.seen->get()->in_order;
  };
  node.add_function("numbers", take);
  joined.publish(node.service<int, int>("numbers"), 7102);

  std::cout << "ready\n" << std::flush;
  for (std::string name; std::getline(std::cin, name); std::cout << "removed\n" << std::flush)
    node.remove(name);
} catch (const std::exception& problem) {
  std::cout << problem.what() << '\n';
  return 1;
}
