// A node of plain CAF: plain_caf_node PORT [CERTIFICATE KEY CA], or PORT anonymous
// It publishes an actor on loopback and prints the port. Then it executes the commands on its standard
// input, prints one line for each, and ends with the input.

#include <caf/io/all.hpp>
#include <caf/openssl/all.hpp>

#include <iostream>

#include "tests/runtime/bridge/order.hpp"

namespace {

constexpr std::chrono::seconds patience{60};

void print(const std::string& line) { std::cout << line + "\n" << std::flush; }

caf::behavior serve(caf::event_based_actor* self) {
  return {[](const shop::order& request) { return 7 * request.count; },
          [](caf::add_atom, int left, int right) { return caf::make_message(left + right, "sum"); },
          [](caf::ok_atom) {},
          [self](const std::string& text) -> caf::result<std::string> {
            if (text == "reject") return caf::error(1, caf::atom("shop"), caf::make_message("no"));
            if (text == "busy") return caf::error(4, caf::atom("troupe"), caf::make_message("no"));
            if (text == "throw") throw std::runtime_error("crash");
            if (text != "hang") return text;
            print("hanging");
            return self->make_response_promise<std::string>();
          }};
}

class client {
 public:
  client(caf::actor_system& system, bool has_tls) : self_(system), has_tls_(has_tls) {}

  std::string execute(const std::string& command, const std::string& argument) {
    if (command == "connect") return connect<caf::actor>(argument);
    if (command == "connect_typed") return connect<shop::pricing_actor>(argument);
    if (command == "order") return ask<int>(shop::order{"tea", std::stoi(argument)});
    if (command == "text") return ask<std::string>(argument);
    if (command == "protobuf") {  // a google.protobuf.StringValue
      const std::string head{'\n', static_cast<char>(argument.size())};
      return ask<std::string>(head + argument).substr(head.size());
    }
    if (command == "await_down") return await_down();
    if (command == "kill") self_->send_exit(target_, caf::exit_reason::kill);
    if (command == "send") self_->send(target_, std::string(std::stoul(argument), 'x'));
    if (command == "count") {
      for (int number = 0; number < std::stoi(argument); ++number) caf::anon_send(target_, number);
    }
    return "sent";
  }

 private:
  template <class Handle>
  std::string connect(const std::string& port_text) {
    const auto port = static_cast<std::uint16_t>(std::stoi(port_text));
    auto& system = self_->system();
    const auto found = has_tls_ ? caf::openssl::remote_actor<Handle>(system, "127.0.0.1", port)
                                : system.middleman().remote_actor<Handle>("127.0.0.1", port);
    if (!found) return "failed";
    // The middleman returns its dead handle until it has got a `down_msg` itself.
    if (found->node() == dead_node_) return connect<Handle>(port_text);
    target_ = caf::actor_cast<caf::actor>(*found);
    self_->monitor(target_);
    return "connected";
  }

  template <class Response, class Request>
  std::string ask(const Request& request) {
    std::ostringstream line;
    self_->request(target_, patience, request)
        .receive([&](const Response& response) { line << response; },
                 [&](const caf::error& reason) {
                   line << to_string(reason.category()) << ' ' << int{reason.code()} << ' '
                        << to_string(reason.context());
                 });
    return line.str();
  }

  std::string await_down() {
    std::string outcome = "still up";
    self_->receive([&](const caf::down_msg&) { outcome = "down"; }, caf::after(patience) >> [] {});
    dead_node_ = target_.node();
    return outcome;
  }

  caf::scoped_actor self_;
  bool has_tls_;
  caf::actor target_;
  caf::node_id dead_node_;
};

}  // namespace

int main(int argc, char** argv) try {
  const std::vector<std::string> arguments(argv + 1, argv + argc);
  const bool has_tls = arguments.size() > 1;
  caf::actor_system_config config;
  shop::register_types(config);
  config.load<caf::io::middleman>().set("scheduler.policy", caf::atom("sharing"));
  if (has_tls) config.load<caf::openssl::manager>();
  if (arguments.size() == 4) {
    config.openssl_certificate = arguments[1];
    config.openssl_key = arguments[2];
    config.openssl_cafile = arguments[3];
  }
  caf::actor_system system(config);
  const auto port = static_cast<std::uint16_t>(std::stoi(arguments.at(0)));
  const caf::actor server = system.spawn(serve);
  const auto opened = has_tls ? caf::openssl::publish(server, port, "127.0.0.1", true)
                              : system.middleman().publish(server, port, "127.0.0.1", true);
  print(opened ? std::to_string(*opened) : system.render(opened.error()));
  client commands(system, has_tls);
  for (std::string line; std::getline(std::cin, line);) {
    const auto space = line.find(' ');
    print(commands.execute(line.substr(0, space), line.substr(space + 1)));
  }
  std::_Exit(0);  // The system would wait for the published actor.
} catch (...) {
  print("invalid arguments");
  return 1;
}
