// The processor time of a request from a plain CAF node: to another plain node, and to a published actor of Troupe.

#include <troupe/actors.hpp>
#include <troupe/caf_node.hpp>

#include <caf/io/all.hpp>

#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <ctime>
#include <iomanip>
#include <iostream>
#include <system_error>

namespace {

constexpr int rounds = 7;

struct plain_config : caf::actor_system_config {
  /// `is_tuned` has the settings under which CAF needs least time here.
  explicit plain_config(bool is_tuned) {
    load<caf::io::middleman>();
    if (is_tuned) set("scheduler.policy", caf::atom("sharing")).set("middleman.workers", 0);
  }
};

struct increment {
  int operator()(const int& value) const { return value + 1; }
};

using announce_port = std::function<void(std::uint16_t)>;  // It does not return.

void serve_plain(bool is_tuned, const announce_port& announce) {
  plain_config config(is_tuned);
  caf::actor_system system(config);
  const auto behavior = [] { return caf::behavior{[](int value) { return value + 1; }}; };
  announce(*system.middleman().publish(system.spawn(behavior), 0, "127.0.0.1"));
}

void serve_troupe(bool is_keyed, const announce_port& announce) {
  troupe::options settings;
  settings.log.level = "error";
  troupe::node node(settings, {troupe::caf_module()});
  const troupe::caf_node& joined = node.find_module<troupe::caf_node>();
  announce(is_keyed ? joined.publish(node.add_spawned<increment>("actors").spawn(), 0)
                    : joined.publish(node.add<increment>("service"), 0));
}

struct server {
  /// To be constructed before this process has threads.
  server(std::string its_name, const std::function<void(const announce_port&)>& serve)
      : name(std::move(its_name)) {
    std::array<int, 2> ends{};
    if (::pipe(ends.data()) != 0 || (process = ::fork()) < 0)
      throw std::system_error(errno, std::generic_category());
    if (process == 0) {
      serve([&](std::uint16_t opened) {
        if (::write(ends[1], &opened, sizeof opened) > 0) ::sleep(600);
        std::_Exit(0);
      });
    }
    ::close(ends[1]);
    if (::read(ends[0], &port, sizeof port) <= 0) throw std::runtime_error(name + " has no port");
    ::close(ends[0]);
  }
  ~server() {
    ::kill(process, SIGKILL);
    ::waitpid(process, nullptr, 0);
  }
  server(const server&) = delete;
  server& operator=(const server&) = delete;

  std::string name;
  pid_t process = 0;
  std::uint16_t port = 0;
};

double processor_us(pid_t process) {
  clockid_t clock{};
  timespec used{};
  if (::clock_getcpuclockid(process, &clock) != 0 || ::clock_gettime(clock, &used) != 0)
    throw std::runtime_error("a server has ended");
  return static_cast<double>(used.tv_sec) * 1e6 + static_cast<double>(used.tv_nsec) / 1e3;
}

void ask(caf::event_based_actor* self, const caf::actor& target, int left) {
  if (left == 0) return;
  self->request(target, caf::infinite, left).then([=](int sum) {
    if (sum != left + 1) throw std::logic_error("a wrong response");
    ask(self, target, left - 1);
  });
}

struct cost {
  double server_us = 0;
  double both_us = 0;
};

cost measure(caf::actor_system& system, const server& called, int in_flight) {
  const int each = in_flight == 1 ? 10'000 : 1000;
  const caf::actor target = *system.middleman().remote_actor("127.0.0.1", called.port);
  const caf::scoped_actor self(system);
  const double server_before = processor_us(called.process);
  const double own_before = processor_us(::getpid());
  self->spawn<caf::monitored>([=](caf::event_based_actor* caller) {
    for (int chain = 0; chain < in_flight; ++chain) ask(caller, target, each);
  });
  self->receive([&](const caf::down_msg& down) {
    if (down.reason) throw std::runtime_error(system.render(down.reason));
  });
  const double server_us = (processor_us(called.process) - server_before) / (each * in_flight);
  return {server_us, server_us + (processor_us(::getpid()) - own_before) / (each * in_flight)};
}

double median(std::vector<cost> costs, double cost::* member) {
  std::ranges::sort(costs, {}, member);
  return costs[costs.size() / 2].*member;
}

}  // namespace

int main() try {
  const std::array servers{server("plain CAF, tuned", std::bind_front(serve_plain, true)),
                           server("plain CAF, defaults", std::bind_front(serve_plain, false)),
                           server("Troupe, a service", std::bind_front(serve_troupe, false)),
                           server("Troupe, a spawned actor", std::bind_front(serve_troupe, true))};
  plain_config config(true);
  caf::actor_system system(config);
  std::cout << "Processor time of one request, as the median of " << rounds << " rounds\n"
            << std::fixed << std::setprecision(2);
  for (const int in_flight : {1, 64}) {
    std::array<std::vector<cost>, servers.size()> costs;
    for (int round = 0; round < rounds; ++round) {
      for (std::size_t index = 0; index < servers.size(); ++index)
        costs.at(index).push_back(measure(system, servers.at(index), in_flight));
    }
    std::cout << in_flight << " in flight\n";
    for (std::size_t index = 0; index < servers.size(); ++index) {
      std::cout << "  " << std::left << std::setw(26) << servers.at(index).name << std::right;
      for (const auto& [label, member] :
           {std::pair("server", &cost::server_us), std::pair("with the caller", &cost::both_us)}) {
        const double value = median(costs.at(index), member);
        std::cout << label << std::setw(7) << value << " us (" << value / median(costs[0], member)
                  << ")   ";
      }
      std::cout << '\n';
    }
  }
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}
