#pragma once

#include <troupe/module_declaration.hpp>
#include <troupe/store.hpp>

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace troupe::anomalies {

/// What the monitors of one node have learned, in the store. The bytes have their own version and checksum.
/// Reading does not create a database. All functions block.
class learned_table {
 public:
  static constexpr const char* name = "anomaly_series";
  [[nodiscard]] static std::vector<migration> migrations();

  learned_table(durable_store store, std::string node)
      : store_(std::move(store)), node_(std::move(node)) {}

  [[nodiscard]] result<std::set<std::string>> names() const;
  /// Returns `nullopt` if the series is not saved.
  [[nodiscard]] result<std::optional<std::string>> read(const std::string& series) const;
  /// Removes from `states` what it has written, and from the table what nobody has written for 30 days.
  [[nodiscard]] error write(std::map<std::string, std::string>& states) const;

 private:
  durable_store store_;
  std::string node_;
};

}  // namespace troupe::anomalies
