#pragma once

#include <troupe/module.hpp>
#include <troupe/store.hpp>

#include <atomic>
#include <map>
#include <string>
#include <vector>

namespace shop {

struct stock_settings {
  int max_order = 10;
  std::map<std::string, int> delivered = {{"tea", 100}};
  std::vector<std::string> barred_callers;
};

struct order {
  std::string id;  // An order that is sent again, for example after a crash, counts once.
  std::string item;
  int count = 1;
};

/// Sells items, and never more than were delivered. The sales are kept in the store.
class stock : public troupe::node_module {
 public:
  explicit stock(const troupe::module_context& node);

  void add_services(troupe::group& services) override;
  [[nodiscard]] std::vector<troupe::http_route> routes() override;
  void reload(const troupe::options& settings) override;

  /// The number of each item that is left. It waits for the database.
  [[nodiscard]] troupe::result<std::map<std::string, int>> left() const;

  const stock_settings settings;  // as of the start
  std::atomic<int> max_order;     // as of the last reload
  troupe::service<order, troupe::success> sales{nullptr};

 private:
  [[nodiscard]] troupe::result<troupe::success> sell(const order& request) const;

  troupe::durable_store store_;
};

[[nodiscard]] troupe::module_definition stock_module();

}  // namespace shop
