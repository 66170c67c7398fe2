// A call with 1 KiB to another process on loopback: through a cluster, and as a bare request of CAF over
// BASP, each with and without TLS. They take turns, so that noise hits them alike. At the end it shows
// what a stranger can do to the port of each.

#include <troupe/cluster.hpp>
#include <troupe/support/text.hpp>

#include <google/protobuf/wrappers.pb.h>
#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>
#include <caf/all.hpp>
#include <caf/io/all.hpp>
#include <caf/io/network/default_multiplexer.hpp>
#include <caf/openssl/all.hpp>

#include <csignal>
#include <filesystem>
#include <fstream>
#include <latch>
#include <thread>

#include "bench/support/samples.hpp"
#include "runtime/cluster/transport/certificates.hpp"
#include "runtime/net/endpoint.hpp"

namespace troupe::bench {
namespace {

using namespace std::chrono_literals;
using bytes = google::protobuf::BytesValue;

constexpr int outstanding = 64;
constexpr int calls_per_chain = 400;

// An empty request asks for the large result.
std::string respond_to(const std::string& request) {
  return request.empty() ? std::string(1U << 20U, 'x') : request;
}

[[noreturn]] void fail(const std::string& reason) {
  std::fprintf(stderr, "a call has failed: %s\n", reason.c_str());
  std::_Exit(1);
}

/// One end of a transport. `folder` has the certificates, and is empty without TLS.
class transport : public interface {
 public:
  virtual std::uint16_t listen() = 0;
  /// Returns a function that calls and blocks, for one thread.
  virtual std::function<void(const std::string&)> make_caller() = 0;
  /// Sends each request when the one before has its response, and then counts the latch down.
  virtual void start_chain(const std::string& request, int calls, std::latch& done) = 0;
};

class cluster_transport final : public transport {
 public:
  cluster_transport(const std::filesystem::path& folder, std::uint16_t port, duration busy_poll)
      : node_(settings_of(folder, port, busy_poll)) {}

  std::uint16_t listen() override {
    node_.add_function(
        "echo", [](const bytes& request) { return message_of(respond_to(request.value())); });
    return net::parse_endpoint(node_.view().address)->port;
  }
  std::function<void(const std::string&)> make_caller() override {
    return [this](const std::string& request) {
      if (const auto response = echo_.call(message_of(request), 10s); !response)
        fail(response.error().text);
    };
  }
  void start_chain(const std::string& request, int calls, std::latch& done) override {
    if (calls == 0) return done.count_down();
    echo_.call(message_of(request), 10s, [&, calls](const result<bytes>& response) {
      if (!response) fail(response.error().text);
      start_chain(request, calls - 1, done);
    });
  }

 private:
  static bytes message_of(std::string content) {
    bytes message;
    message.set_value(std::move(content));
    return message;
  }
  static options settings_of(const std::filesystem::path& folder, std::uint16_t port,
                             duration busy_poll) {
    options settings;
    settings.log.level = "error";
    settings.cluster = {.listen = "127.0.0.1:0",
                        .join = port == 0 ? "" : net::endpoint{"127.0.0.1", port}.text()};
    settings.cluster.busy_poll = busy_poll;
    if (folder.empty()) return settings;
    settings.cluster.certificate_file = folder / "node.pem";
    settings.cluster.key_file = folder / "node.key";
    settings.cluster.ca_file = folder / "ca.pem";
    return settings;
  }

  cluster_node node_;
  service<bytes, bytes> echo_ = node_.service<bytes, bytes>("echo");
};

class basp_transport final : public transport {
 public:
  basp_transport(const std::filesystem::path& folder, std::uint16_t port)
      : has_tls_(!folder.empty()), system_(configure(folder)) {
    if (port == 0) return;
    const auto found = has_tls_ ? caf::openssl::remote_actor(system_, "127.0.0.1", port)
                                : system_.middleman().remote_actor("127.0.0.1", port);
    if (!found) fail(system_.render(found.error()));
    echo_ = *found;
  }

  std::uint16_t listen() override {
    echo_ = system_.spawn([] {
      return caf::behavior{[](const std::string& request) { return respond_to(request); }};
    });
    return has_tls_ ? *caf::openssl::publish(echo_, 0, "127.0.0.1")
                    : *system_.middleman().publish(echo_, 0, "127.0.0.1");
  }
  std::function<void(const std::string&)> make_caller() override {
    return [this, self = std::make_shared<caf::scoped_actor>(system_)](const std::string& request) {
      (*self)
          ->request(echo_, 10s, request)
          .receive([](const std::string&) {},
                   [this](caf::error& problem) { fail(system_.render(problem)); });
    };
  }
  void start_chain(const std::string& request, int calls, std::latch& done) override {
    system_.spawn(
        [&, calls](caf::event_based_actor* self) { continue_chain(self, request, calls, done); });
  }
  [[nodiscard]] bool reaches_unpublished_actor() {
    return system_.middleman().remote_lookup(caf::atom("SpawnServ"), echo_.node()) != nullptr;
  }

 private:
  // These are the fastest settings that we know.
  caf::actor_system_config& configure(const std::filesystem::path& folder) {
    config_.load<caf::io::middleman>()
        .set("middleman.workers", 0)
        .set("scheduler.policy", caf::atom("sharing"))
        .set("scheduler.max-threads", 1);
    if (folder.empty()) return config_;
    config_.openssl_certificate = folder / "node.pem";
    config_.openssl_key = folder / "node.key";
    config_.openssl_cafile = folder / "ca.pem";
    return config_.load<caf::openssl::manager>();
  }
  void continue_chain(caf::event_based_actor* self, const std::string& request, int calls,
                      std::latch& done) {
    if (calls == 0) return done.count_down();
    self->request(echo_, 10s, request)
        .then([&, self,
               calls](const std::string&) { continue_chain(self, request, calls - 1, done); },
              [this](caf::error& problem) { fail(system_.render(problem)); });
  }

  bool has_tls_;
  caf::actor_system_config config_;
  caf::actor_system system_;
  caf::actor echo_;
};

struct contender {
  const char* name;
  bool is_cluster;
  std::filesystem::path folder;
  duration busy_poll{0};
  pid_t server = 0;
  std::uint16_t port = 0;
  std::unique_ptr<transport> client = {};
  samples alone = {};
  samples beside_large = {};
  std::vector<double> serial_rates = {};
  std::vector<double> rates = {};
  std::vector<double> large_rates = {};

  [[nodiscard]] std::unique_ptr<transport> open() const {
    if (is_cluster) return std::make_unique<cluster_transport>(folder, port, busy_poll);
    return std::make_unique<basp_transport>(folder, port);
  }
};

// The server ends with this process, which closes the pipe.
void fork_server(contender& measured) {
  std::array<int, 2> ends{};
  if (::pipe(ends.data()) != 0) fail("no pipe");
  measured.server = ::fork();
  if (measured.server == 0) {
    ::close(ends[0]);
    const auto server = measured.open();
    const auto port = server->listen();
    pollfd parent{ends[1], 0, 0};
    if (::write(ends[1], &port, sizeof port) > 0) ::poll(&parent, 1, -1);
    std::_Exit(0);
  }
  ::close(ends[1]);
  if (::read(ends[0], &measured.port, sizeof measured.port) <= 0) fail("the server did not start");
}

void measure(contender& measured) {
  const std::string request(1024, 'x');
  const auto call = measured.client->make_caller();
  const auto sample = [&](samples& times) {
    for (const auto end = clock::now() + 400ms; clock::now() < end;) {
      const auto began = clock::now();
      call(request);
      times.add(clock::now() - began);
    }
  };
  const auto rate = [](int count, clock::time_point began) {
    return 1000 * count / in_milliseconds(clock::now() - began);
  };
  call(request);
  sample(measured.alone);
  {
    const std::jthread large([&](const std::stop_token& stop) {
      const auto began = clock::now();
      int count = 0;
      for (const auto fetch = measured.client->make_caller(); !stop.stop_requested(); ++count)
        fetch({});
      measured.large_rates.push_back(rate(count, began));
    });
    sample(measured.beside_large);
  }
  for (const int chains : {1, outstanding}) {
    const int calls = chains == 1 ? 10 * calls_per_chain : calls_per_chain;
    std::latch done(chains);
    const auto began = clock::now();
    for (int chain = 0; chain < chains; ++chain) measured.client->start_chain(request, calls, done);
    done.wait();
    (chains == 1 ? measured.serial_rates : measured.rates).push_back(rate(chains * calls, began));
  }
}

// Sends nothing but a header that announces 1 GiB. Returns by how much the server grows, in MiB.
long growth_by_header(const contender& attacked) {
  const auto resident_mib = [&] {
    long pages = 0;
    std::ifstream(concat({"/proc/", std::to_string(attacked.server), "/statm"})) >> pages >> pages;
    return pages * ::getpagesize() / (1 << 20);
  };
  std::array<char, caf::io::basp::header_size> header{0x40, 0, 0, 0, 1};
  if (!attacked.is_cluster)
    header = {static_cast<char>(caf::io::basp::message_type::client_handshake), 0, 0, 0, 0x40};
  const auto before = resident_mib();
  const auto socket = caf::io::network::new_tcp_connection("127.0.0.1", attacked.port);
  if (!socket || ::write(*socket, header.data(), header.size()) <= 0) fail("no connection");
  ::poll(nullptr, 0, 3000);
  return resident_mib() - before;
}

void run() {
  std::signal(SIGPIPE, SIG_IGN);
  std::string pattern = std::filesystem::temp_directory_path() / "troupe-XXXXXX";
  const std::filesystem::path folder = ::mkdtemp(pattern.data());
  const auto authority = cluster::make_authority();
  const auto pair = cluster::issue_certificate(*authority, "127.0.0.1", 1h);
  std::ofstream(folder / "ca.pem") << authority->certificate;
  std::ofstream(folder / "node.pem") << pair->certificate;
  std::ofstream(folder / "node.key") << pair->key;

  std::array<contender, 6> contenders{{{"Troupe", true, {}},
                                       {"bare CAF", false, {}},
                                       {"Troupe, TLS", true, folder},
                                       {"bare CAF, TLS", false, folder},
                                       {"Troupe, busy_poll", true, {}, 100us},
                                       {"Troupe, TLS, busy_poll", true, folder, 100us}}};
  for (auto& measured : contenders) fork_server(measured);
  for (auto& measured : contenders) measured.client = measured.open();
  for (int round = 0; round < 7; ++round) std::ranges::for_each(contenders, measure);

  std::printf(
      "| | p50, blocking | p99 | mean, with a callback | calls/s, 64 open | p99 beside 1 MiB "
      "results | those results/s |\n|---|---|---|---|---|---|---|\n");
  for (auto& measured : contenders) {
    std::printf("| %s | %.0f us | %.0f us | %.0f us | %.0f | %.0f us | %.0f |\n", measured.name,
                measured.alone.microseconds(50), measured.alone.microseconds(99),
                1e6 / median(measured.serial_rates), median(measured.rates),
                measured.beside_large.microseconds(99), median(measured.large_rates));
  }
  std::printf("\nA peer of bare CAF reaches an actor that was never published: %s\n",
              static_cast<basp_transport&>(*contenders[1].client).reaches_unpublished_actor()
                  ? "yes"
                  : "no");
  for (const auto& attacked : std::span(contenders).first(2)) {
    std::printf("%s grows by %ld MiB for a header that announces 1 GiB.\n", attacked.name,
                growth_by_header(attacked));
  }
  std::filesystem::remove_all(folder);
  std::fflush(stdout);
  std::_Exit(0);  // CAF would wait for the timers of its requests.
}

}  // namespace
}  // namespace troupe::bench

int main() { troupe::bench::run(); }
