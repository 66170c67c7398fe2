// Aim: 50,000 durable calls and 20,000 delivered sends a second, on SQLite with two cores.
//
//   bench_durable_keys [FOLDER]      The store is made there, by default in the working directory, and is removed.

#include <troupe/cluster.hpp>

#include <google/protobuf/wrappers.pb.h>

#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <latch>

namespace {

using namespace std::chrono_literals;
using amount = google::protobuf::Int64Value;
using accounts = troupe::cluster_service<amount, amount>;
using std::chrono::steady_clock;

constexpr int keys = 512;  // Each has one caller.

amount amount_of(std::int64_t value) {
  amount message;
  message.set_value(value);
  return message;
}

/// What it loses goes to the payee with its name.
struct account {
  amount balance;

  amount operator()(const amount& change, troupe::call_context& context) {
    balance.set_value(balance.value() + change.value());
    const troupe::key_context key = troupe::this_key(context);
    if (change.value() < 0) key.send("payees", key.name(), amount_of(-change.value()));
    return balance;
  }
  [[nodiscard]] amount save() const { return balance; }
  void restore(const amount& saved) { balance = saved; }
};

struct callers {
  amount request;
  steady_clock::time_point end;
  std::latch finished{keys};
  std::atomic<std::int64_t> confirmed = 0;
  std::atomic<std::int64_t> failed = 0;
};

void call_until_end(const std::shared_ptr<callers>& all,
                    const troupe::service<amount, amount>& key) {
  key.call(all->request, 10s, [all, key](const troupe::result<amount>& response) {
    ++(response ? all->confirmed : all->failed);
    if (steady_clock::now() < all->end) return call_until_end(all, key);
    all->finished.count_down();
  });
}

std::shared_ptr<callers> call_all_keys(const accounts& target, std::int64_t change,
                                       troupe::duration time) {
  auto all = std::make_shared<callers>();
  all->request = amount_of(change);
  all->end = steady_clock::now() + time;
  for (int key = 0; key < keys; ++key) call_until_end(all, target.for_key(std::to_string(key)));
  all->finished.wait();
  return all;
}

std::int64_t committed_credits(const troupe::durable_store& store) {
  const auto states = store.select<std::string>(
      "SELECT value FROM troupe_values WHERE key = 'state' AND lease LIKE 'payees:%'");
  if (!states) throw std::runtime_error(states.error().text);
  std::int64_t sum = 0;
  for (const std::string& state : *states) {
    amount balance;
    if (!balance.ParseFromString(state)) throw std::runtime_error("a state is damaged");
    sum += balance.value();
  }
  return sum;
}

void report(const char* name, const callers& all, steady_clock::time_point start) {
  const std::chrono::duration<double> elapsed = steady_clock::now() - start;
  std::printf("%8.0f %s a second (%ld in %.1f s; %ld more calls failed)\n",
              static_cast<double>(all.confirmed) / elapsed.count(), name, all.confirmed.load(),
              elapsed.count(), all.failed.load());
}

void measure(const std::string& folder) {
  troupe::options settings;
  settings.log.level = "error";
  settings.store.file = folder + "/store.sqlite";
  troupe::cluster_node node(settings);
  const troupe::keyed_options stored{.recovery = troupe::key_recovery::store, .max_outbox = 100};
  const accounts payers = node.add_keyed<account>("payers", stored);
  call_all_keys(node.add_keyed<account>("payees", stored), 0, 0s);
  call_all_keys(payers, 1, 1s);

  auto start = steady_clock::now();
  report("durable calls", *call_all_keys(payers, 1, 5s), start);

  start = steady_clock::now();
  const auto payments = call_all_keys(payers, -1, 5s);
  const auto have_arrived = [&](const troupe::cluster_view&) {
    return committed_credits(node.store()) >= payments->confirmed;
  };
  if (!node.wait_until(have_arrived, 2min)) throw std::runtime_error("sends have not arrived");
  report("delivered sends, each from a durable call,", *payments, start);
}

}  // namespace

int main(int count, char** values) try {
  std::string folder = std::string(count > 1 ? values[1] : ".") + "/durable-keys-XXXXXX";
  if (::mkdtemp(folder.data()) == nullptr) throw std::runtime_error("cannot create " + folder);
  measure(folder);
  std::filesystem::remove_all(folder);
} catch (const std::exception& problem) {
  std::fprintf(stderr, "%s\n", problem.what());
  return 1;
}
