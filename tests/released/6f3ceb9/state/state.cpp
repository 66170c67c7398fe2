// state write|read sqlite FILE           fills a store, or checks it; that changes it, so give it a copy
// state write|read postgresql ADDRESS
#include <troupe/cluster.hpp>

#include <google/protobuf/wrappers.pb.h>

#include <iostream>
#include <stdexcept>
#include <string>
#include <vector>

using namespace std::chrono_literals;
using namespace std::string_literals;
using text = google::protobuf::BytesValue;

namespace {

const auto any_bytes = "\0\xff\n'"s;
const auto odd_key = "bob/'; \xc3\xa4"s;

struct cart {
  text items;

  text operator()(const text& added) {
    items.set_value(items.value() + added.value());
    return items;
  }
  text save() const { return items; }
  void restore(const text& saved) { items = saved; }
};

void expect(bool is_true, const std::string& what) {
  if (!is_true) throw std::runtime_error(what);
}

void succeed(const troupe::error& problem) { expect(!problem, problem.text); }

template <class T>
T value_of(troupe::result<T> outcome) {
  if (!outcome) throw std::runtime_error(outcome.error().text);
  return *std::move(outcome);
}

void run(bool writes, const troupe::options& settings) {
  troupe::cluster_node node(settings);
  const auto carts = node.add_keyed<cart>("carts", {.recovery = troupe::key_recovery::store});
  const auto add = [&](const std::string& key, const std::string& item) {
    text request;
    request.set_value(item);
    return value_of(carts.for_key(key).call(request, 60s)).value();
  };
  const auto store = node.store();
  if (writes) {
    add("alice", "tea,");
    add("alice", "milk,");
    add(odd_key, any_bytes);
    succeed(store.set_setting("bytes", any_bytes, "anna"));
    succeed(store.audit({.user = "ben", .action = "note", .detail = "<b>x</b>"}));
    const auto lease = value_of(store.acquire("billing", "host-1", 10s));
    succeed(lease.put("last_invoice", "42"));
    return succeed(lease.release());
  }
  expect(add("alice", "rice") == "tea,milk,rice", "a key goes on with its state");
  expect(add(odd_key, "") == any_bytes, "a key and a state with any bytes");
  expect(add("clara", "salt") == "salt", "a new key is empty");
  expect(value_of(store.setting("bytes")).value == any_bytes, "a setting with any bytes");
  const auto lease = value_of(store.acquire("billing", "host-2", 10s));
  expect(lease.fencing() > 1, "the fencing number goes on");
  expect(value_of(lease.get("last_invoice")) == "42", "the next owner reads the values");
  succeed(store.audit({.user = "clara", .action = "note", .detail = "later"}));
  const auto verdict = value_of(store.verify_audit());
  expect(verdict.problem.empty() && verdict.records == 3, "the audit log goes on");
}

}  // namespace

int main(int count, char** arguments) try {
  const std::vector<std::string> words(arguments, arguments + count);
  if (count != 4) return std::cerr << "usage: state write|read sqlite|postgresql FILE|ADDRESS\n", 2;
  troupe::options settings;
  settings.log.level = "warn";
  (words[2] == "sqlite" ? settings.store.file : settings.store.postgresql) = words[3];
  run(words[1] == "write", settings);
  std::cout << "done\n";
} catch (const std::exception& problem) {
  return std::cerr << "failed: " << problem.what() << '\n', 1;
}
