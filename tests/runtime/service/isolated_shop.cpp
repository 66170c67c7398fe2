// An ordinary program with isolated services. isolation_test.cpp runs it, and also uses it as the command of workers.
//
//   isolated_shop own        checks what only a program's own workers show
//   isolated_shop hold       prints the ids of a worker and of its fork, and waits to be killed
//   isolated_shop endure N   makes N calls, of which one in a thousand segfaults, loops or takes memory

#include <troupe/module.hpp>
#include <troupe/node.hpp>
#include <troupe/process.hpp>
#include <troupe/stream.hpp>

#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <latch>
#include <list>

namespace {

using namespace std::chrono_literals;
using text_service = troupe::service<std::string, std::string>;

std::size_t overflow_stack(std::size_t depth) {
  std::array<volatile std::size_t, 512> frame{depth};
  return depth == SIZE_MAX ? 0 : overflow_stack(depth + 1) + frame[0];
}

std::string descriptor_targets() {
  std::string out;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd"))
    out.append(std::filesystem::read_symlink(entry).string()).append(" ");
  return out;
}

// With a sanitizer, a process is large from its start.
std::uint64_t resident_bytes() {
  std::uint64_t pages = 0;
  std::ifstream("/proc/self/statm") >> pages >> pages;
  return pages * static_cast<std::uint64_t>(::getpagesize());
}

void misbehave(const std::string& order) {
  if (order == "segfault") std::raise(SIGSEGV);
  if (order == "overflow") std::cout << overflow_stack(0);
  if (order == "throw") throw std::runtime_error("no tea left");
  if (order == "exit") ::_exit(7);
  for (volatile bool loops = order == "loop"; loops;) continue;
  for (std::list<std::string> leaked; order == "leak";) leaked.emplace_back(1U << 20U, 'x');
}

// Signals this process and a fork of it. Returns the signal that has ended the fork.
int end_of_fork_after_sigterm() {
  std::raise(SIGTERM);
  const pid_t copy = ::fork();
  if (copy == 0) ::_exit(std::raise(SIGTERM));
  int status = 0;
  ::waitpid(copy, &status, 0);
  return WIFSIGNALED(status) ? WTERMSIG(status) : 0;
}

pid_t fork_and_pause() {
  const pid_t copy = ::fork();
  if (copy == 0) ::pause();
  return copy;
}

troupe::result<std::string> stream_before(const std::string& order,
                                          const troupe::call_context& context) {
  const troupe::response_stream<std::string> out(context);
  for (int count = 0; count < 40; ++count) {
    if (troupe::error problem = out.write("x")) return problem;
  }
  if (order == "large") static_cast<void>(out.write(std::string(5000, 'x')));
  misbehave(order);
  return order;
}

struct shop {
  std::string greeting;
  text_service stock;

  troupe::result<std::string> operator()(const std::string& order,
                                         troupe::call_context& context) const {
    misbehave(order);
    if (order.starts_with("stream ")) return stream_before(order.substr(7), context);
    if (order == "greet") return greeting;
    if (order == "pid") return std::to_string(::getpid());
    if (order == "descriptors") return descriptor_targets();
    if (order == "reject") return troupe::error{troupe::errc::rate_limited, "slowly", 700ms};
    if (order == "large") return std::string(5000, 'x');
    if (order == "context") {
      return context.attributes().caller + " " + context.attributes().routing_key + " " +
             std::to_string(context.id().value) + " " +
             std::to_string(context.deadline().time_since_epoch().count());
    }
    if (order == "identity") return identities(context);
    if (order == "fork") return std::to_string(fork_and_pause());
    if (order == "sigterm") return std::to_string(end_of_fork_after_sigterm());
    if (order == "wait") context.log().info("waiting");
    while (order == "wait" && !context.cancelled()) continue;
    if (order != "stock") return order;
    auto span = context.span("count");
    span.set("shelf", 4);
    context.log().warn("counting", {{"item", "tea"}});
    return stock.call("tea", context);
  }

  /// Returns the error of a nested call, with a text of what the worker has seen.
  [[nodiscard]] troupe::error identities(const troupe::call_context& context) const {
    const auto call_with = [&](const std::string& key) {
      return stock.with_attributes({.idempotency_key = key}).call("identity", context);
    };
    troupe::error rejection = call_with(std::string(257, 'k')).error();
    rejection.text = context.attributes().idempotency_key + "|" + *call_with("") + "|" +
                     *call_with("inner") + (rejection.may_have_run ? "|unknown" : "|not run");
    return rejection;
  }
};

struct patient_shop {
  text_service stock;

  troupe::task<std::string> operator()(const std::string& order,
                                       troupe::call_context& context) const {
    co_await context.sleep(1ms);
    misbehave(order);
    const troupe::response_stream<std::string> out(context);
    for (int count = 0; out.has_reader() && count < 40; ++count) {
      const auto sent = co_await out.send("x");
      if (!sent) co_return sent.error();
    }
    co_return co_await stock.call(order);
  }
};

std::vector<std::string> count_batch(const troupe::request_batch<std::string>& orders) {
  std::vector<std::string> out;
  for (const std::string& order : orders) {
    misbehave(order);
    out.push_back(order + "/" + std::to_string(orders.size()));
  }
  return out;
}

/// Keeps 64 calls open. The router runs the callbacks one at a time.
class endurance {
 public:
  endurance(text_service target, int calls)
      : target_(std::move(target)), responses_(static_cast<std::size_t>(calls)), open_(calls) {}

  bool run() {
    for (int chain = 0; chain < 64; ++chain) send();
    open_.wait();
    std::cout << responses_.size() << " calls, " << poisoned_ << " poisoned, " << wrong_
              << " wrong\n";
    return wrong_ == 0 && std::ranges::all_of(responses_, [](int count) { return count == 1; });
  }

 private:
  void send() {
    const std::size_t number = next_++;
    if (number >= responses_.size()) return;
    const bool is_bad = number % 1000 == 500;
    const std::string order =
        is_bad ? std::array{"segfault", "loop", "leak"}[number / 1000 % 3] : std::to_string(number);
    target_.call(
        order, 60s, [this, number, is_bad, order](const troupe::result<std::string>& response) {
          ++responses_[number];
          const bool is_poisoned = !response && response.error().code == troupe::errc::poisoned;
          poisoned_ += is_poisoned ? 1 : 0;
          if (is_bad ? !is_poisoned : !response || *response != order) {
            ++wrong_;
            std::cout << order << ": " << (response ? *response : response.error().text) << '\n';
          }
          send();
          open_.count_down();
        });
  }

  text_service target_;
  std::vector<int> responses_;
  std::latch open_;
  std::atomic<std::size_t> next_ = 0;
  int poisoned_ = 0;
  int wrong_ = 0;
};

class kiosk_module final : public troupe::node_module {
 public:
  explicit kiosk_module(const troupe::module_context& /*node*/) {}
  void add_services(troupe::group& services) override {
    pid = services.add_function("kiosk", [](const int&) { return ::getpid(); }, {.isolated = true});
  }
  troupe::service<int, int> pid;
};

std::string shown(const troupe::result<std::string>& response) {
  return response ? *response : response.error().text;
}

bool run_shop(const std::vector<std::string>& words) {
  const std::string mode = words.empty() ? "" : words[0];
  troupe::options settings;
  settings.log.level = "off";
  settings.http.enabled = true;
  settings.http.port = 0;
  std::vector<troupe::module_definition> modules;
  if (mode == "own") modules.push_back(troupe::define_module<kiosk_module>("kiosk"));
  troupe::node node(settings, modules);
  const text_service stock =
      node.add_function("stock", [](const std::string& item) { return item + " is there"; });
  const std::string greeting = "welcome to " + mode;
  const troupe::service_options isolated{
      .workers = mode == "endure" ? 2U : 1U,
      .isolated = true,
      .isolation = {.max_memory_bytes = resident_bytes() + (128U << 20U), .max_run_time = 500ms}};
  const text_service orders = node.add_workers(
      "shop", [&](troupe::worker_context&) { return shop{greeting, stock}; }, isolated);
  if (mode == "endure") return endurance(orders, std::stoi(words.at(1))).run();
  if (mode == "hold") {
    std::cout << ::getpid() << ' ' << shown(orders.call("pid", 1min)) << ' '
              << shown(orders.call("fork", 1min)) << std::endl;
    orders.call("loop", 1min, {[](const auto&) {}});
    ::pause();
  }
  troupe::group inner = node.add_group("inner");
  const text_service patient = inner.add_workers(
      "patient", [stock](troupe::worker_context&) { return patient_shop{stock}; }, isolated);
  node.add_function("batches",
                    [](const troupe::request_batch<std::string>& all) { return count_batch(all); });
  std::cout << shown(orders.call("greet", 1min)) << '\n'
            << shown(patient.call("milk", 1min)) << '\n';
  node.remove("shop");
  const text_service second = node.add_function(
      "shop", [greeting](const std::string&) { return greeting + " again"; }, isolated);
  std::cout << shown(second.call("", 1min)) << '\n';
  return *node.find_module<kiosk_module>().pid.call(0, 1min) != ::getpid();
}

}  // namespace

int main(int argc, char** argv) {
  std::signal(SIGSEGV, SIG_DFL);  // A sanitizer would turn it into an exit.
  const std::string descriptors = descriptor_targets();
  const bool is_right = run_shop({argv + 1, argv + argc});
#ifdef __SANITIZE_THREAD__  // To match its suppressions, it keeps a symbolizer as a child with two pipes.
  return is_right ? 0 : 1;
#endif
  const bool has_children = ::waitpid(-1, nullptr, WNOHANG) >= 0;
  const bool has_descriptors = descriptor_targets() != descriptors;
  if (has_children || has_descriptors)
    std::cout << "a process or a descriptor is left: " << descriptor_targets() << '\n';
  return is_right && !has_children && !has_descriptors ? 0 : 1;
}
