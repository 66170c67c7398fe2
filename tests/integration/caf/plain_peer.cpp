// A node that links only CAF: plain_peer CERTIFICATE KEY CA
// It publishes an actor at the port 7200 and its groups at 7201. Then it prints one line for each command of its input.

#include <caf/all.hpp>
#include <caf/io/all.hpp>
#include <caf/openssl/all.hpp>

#include <csignal>
#include <iostream>

namespace {

constexpr std::chrono::seconds patience{30};

using counters_actor =
    caf::typed_actor<caf::replies_to<std::string, caf::add_atom, int>::with<int>>;

caf::behavior office(caf::event_based_actor* /*self*/, const std::shared_ptr<std::string>& note) {
  return {[](int value) { return 7 * value; }, [note](const std::string& text) { *note = text; },
          [note](caf::get_atom) { return *note; }};
}

caf::behavior group_server(caf::event_based_actor* self) {
  return {[self](caf::get_atom, const std::string& name) {
    return self->system().groups().get_local(name);
  }};
}

class commands {
 public:
  /// The published actor has the name "own". A connection to itself would end without TLS's notice, and the error that
  /// this leaves in OpenSSL's queue makes caf_openssl close each other connection at its next read.
  commands(caf::actor_system& system, const caf::actor& own)
      : self_(system), handles_{{"own", own}} {}

  /// Each command names a handle. The other words are a message: numbers, `:atom`, texts, and `unknown` for a
  /// type that the members do not register.
  std::string execute(std::istringstream line) {
    std::string command;
    std::string name;
    line >> command >> name;
    caf::actor& target = handles_[name];
    if (command == "connect") return connect<caf::actor>(line, target);
    if (command == "connect_typed") return connect<counters_actor>(line, target);
    const caf::message content = message_of(line);
    if (command == "publish") {
      caf::anon_send(self_->system().groups().get_local(name), content);
    } else if (command == "burst") {
      for (int number = 0; number < content.get_as<int>(0); ++number)
        caf::anon_send(target, number);
    } else {
      return command == "await_down" ? await_down(target) : ask(target, content);
    }
    return "sent";
  }

 private:
  template <class Handle>
  std::string connect(std::istream& line, caf::actor& target) {
    std::string host;
    std::uint16_t port = 0;
    line >> host >> port;
    const auto found = caf::openssl::remote_actor<Handle>(self_->system(), host, port);
    if (found) target = caf::actor_cast<caf::actor>(*found);
    return found ? "connected" : self_->system().render(found.error());
  }

  static caf::message message_of(std::istream& line) {
    caf::message_builder values;
    for (std::string word; line >> word;) {
      if (word.front() == ':') {
        values.append(caf::atom_from_string(word.substr(1)));
      } else if (word == "unknown") {
        values.append(std::vector<int>());
      } else if (word.find_first_not_of("0123456789") == std::string::npos) {
        values.append(std::stoi(word));
      } else {
        values.append(word);
      }
    }
    return values.to_message();
  }

  /// The response to `:open` is a handle, which gets the name "returned". That to `:get` is a text, and all others are numbers.
  std::string ask(const caf::actor& target, const caf::message& content) {
    std::string out;
    const auto print_error = [&](const caf::error& reason) {
      out = self_->system().render(reason);
    };
    auto response = self_->request(target, patience, content);
    if (content.match_elements<caf::open_atom>()) {
      response.receive(
          [&](const caf::actor& handle) {
            out = (handles_["returned"] = handle) ? "opened" : "null";
          },
          print_error);
    } else if (content.match_elements<caf::get_atom>()) {
      response.receive([&](const std::string& text) { out = text; }, print_error);
    } else {
      response.receive([&](int number) { out = std::to_string(number); }, print_error);
    }
    return out;
  }

  std::string await_down(const caf::actor& target) {
    std::string out = "still up";
    self_->monitor(target);
    self_->receive([&](const caf::down_msg& /*notice*/) { out = "down"; },
                   caf::after(patience) >> [] {});
    return out;
  }

  caf::scoped_actor self_;
  std::map<std::string, caf::actor> handles_;
};

}  // namespace

int main(int argc, char** argv) try {
  const std::vector<std::string> files(argv + 1, argv + argc);
  std::ignore = std::signal(SIGPIPE, SIG_IGN);  // caf_openssl writes to closed sockets.
  caf::actor_system_config config;
  config.load<caf::io::middleman>().load<caf::openssl::manager>();
  config.set("scheduler.policy", caf::atom("sharing"));
  config.add_message_type<std::vector<int>>("numbers");
  config.openssl_certificate = files.at(0);
  config.openssl_key = files.at(1);
  config.openssl_cafile = files.at(2);
  caf::actor_system system(config);
  const caf::actor own = system.spawn(office, std::make_shared<std::string>());
  const bool is_published =
      caf::openssl::publish(own, 7200, "0.0.0.0", true) &&
      caf::openssl::publish(system.spawn(group_server), 7201, "0.0.0.0", true);
  std::cout << (is_published ? "ready\n" : "a port is in use\n") << std::flush;
  commands user(system, own);
  for (std::string line; std::getline(std::cin, line);)
    std::cout << user.execute(std::istringstream(line)) + "\n" << std::flush;
  std::_Exit(0);  // The system would wait for the published actors.
} catch (...) {
  std::cout << "invalid arguments\n";
  return 1;
}
