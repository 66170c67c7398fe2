#pragma once

#include <troupe/module.hpp>
#include <troupe/personal_data.hpp>

#include <set>

namespace troupe::chaos {

/// An application that gives the modules of `troupe node` work. It is for simulations, and has no locks.
///
/// - The service "pricing" responds with the number of its version. Of 1.0, 2.0 and 3.0, the second fails 30 % of its calls.
/// - The job "invoices" writes a row of `office_runs` every five seconds.
/// - POST /v1/visit keeps its parameter `address` in memory and as a finding. Status 200 says that the finding is durable.
/// - The alert "outage" holds on all nodes from the 20th second of the simulation to the 50th.
class office final : public node_module, public personal_data_holder {
 public:
  explicit office(const module_context& node);

  void add_services(group& services) override;
  [[nodiscard]] std::vector<http_route> routes() override;
  [[nodiscard]] result<std::vector<personal_record>> export_data(
      const data_subject& subject) override;
  [[nodiscard]] error erase_data(const data_subject& subject) override;

  [[nodiscard]] service<int, int> pricing() const { return pricing_; }
  [[nodiscard]] bool remembers(const std::string& address) const {
    return visitors_.contains(address);
  }

 private:
  void visit(const http_request& request, const http_responder& respond);

  const module_context node_;
  service<int, int> pricing_;
  std::set<std::string> visitors_;
};

[[nodiscard]] module_definition office_module();

}  // namespace troupe::chaos
