#pragma once

#include <troupe/codec.hpp>
#include <troupe/handler.hpp>
#include <troupe/service_options.hpp>

#include <functional>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>

namespace troupe {

/// Where the state of a key comes from after its node has failed.
enum class key_recovery : std::uint8_t {
  // The key starts empty. During a partition each side may have a worker for it, and the changes of the
  // minority are lost.
  empty,
  // Each response waits until the state is in the store, under a lease. Only one node can change a key.
  store
};

struct keyed_options {
  key_recovery recovery = key_recovery::empty;
  // On each node. Beyond it, keys in the store make room, and with `empty` new keys get `overloaded`.
  std::uint32_t max_keys = 100'000;
  // A key leaves the memory after this time without requests, and with `empty` it is lost then. 0: never.
  duration idle_time{0};
  service_options service = {};  // Its `workers` are the number of keys that run at the same time.
};

/// A worker that belongs to one key. Its state is what `save` returns:
///
///   struct cart {
///     shop::Total operator()(const shop::Item& item);  // or with a call_context&
///     shop::Cart save() const;
///     void restore(const shop::Cart& saved);
///   };
///
/// The state is saved after each request. If the handler throws, returns an error or is late, the worker
/// is destroyed, and the next one is restored from the state before that request. So nothing outside of a
/// handler, such as a callback, may refer to the worker.
template <class Worker>
concept keyed_worker = detail::service_worker<Worker> && requires(Worker& worker) {
  { worker.save() } -> serializable;
  worker.restore(worker.save());
};

namespace detail {

class any_keyed_worker : public interface {
 public:
  [[nodiscard]] virtual any_result handle(const any_value& request, call_context& context) = 0;
  [[nodiscard]] virtual std::string save() = 0;
  virtual void restore(const std::string& bytes) = 0;
};

using keyed_factory = std::function<std::shared_ptr<any_keyed_worker>(const std::string& key)>;

template <keyed_worker Worker>
class typed_keyed_worker final : public any_keyed_worker {
 public:
  static_assert(!handler_of<Worker>::responds_later, "a keyed worker returns its response");

  template <class Make>
  typed_keyed_worker(const Make& make, const std::string& key) : typed_(make, key) {}

  [[nodiscard]] any_result handle(const any_value& request, call_context& context) override {
    return *typed_.handle(request, context, {});
  }
  [[nodiscard]] std::string save() override { return serialize(typed_.worker().save()); }
  void restore(const std::string& bytes) override {
    auto saved = deserialize<decltype(typed_.worker().save())>(bytes);
    if (!saved) throw std::runtime_error("the saved state of the key is not what `restore` takes");
    typed_.worker().restore(*std::move(saved));
  }

 private:
  typed_worker<Worker> typed_;
};

}  // namespace detail
}  // namespace troupe
