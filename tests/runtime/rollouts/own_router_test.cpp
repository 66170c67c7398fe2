// Modules that keep or supply versions, written against public headers alone.

#include <troupe/module.hpp>
#include <troupe/module/version_source.hpp>
#include <troupe/module/versions.hpp>
#include <troupe/published.hpp>

#include "tests/runtime/rollouts/simulated_shop.hpp"

namespace troupe::test {
namespace {

using version_ptr = std::shared_ptr<const service_version>;

/// A caller gets the version that has its name, or else the first one.
struct tenant_router final : version_router {
  result<version_route> route(const routed_call& call) override {
    if (call.attributes.caller == "defect") throw std::runtime_error("a defect");
    const std::vector<version_ptr> all = versions();
    const auto own = std::ranges::find(all, call.attributes.caller, &service_version::name);
    return version_route{own == all.end() ? all.front() : *own};
  }
  [[nodiscard]] std::vector<version_ptr> versions() const override { return *known.get(); }

  published<std::vector<version_ptr>> known;
};

struct tenant_keeper final : version_keeper {
  void service_added(std::shared_ptr<hosted_service> service) override {
    const auto router = routers[service->name()] = std::make_shared<tenant_router>();
    router->known.set({service->first_version()});
    service->route_by(router);
    services[service->name()] = service;
  }
  void add_version(const std::string& service, service_definition version) override {
    const auto begun = services.at(service)->start(std::move(version), version_use::calls);
    if (!begun) throw std::invalid_argument(begun.error().text);
    routers.at(service)->known.update([&](auto& all) { all.push_back(*begun); });
  }
  void member_removed(const std::string& /*name*/) override {}
  void remove_version(const std::string& /*service*/, const std::string& /*version*/) override {}

  std::map<std::string, std::shared_ptr<hosted_service>> services;
  std::map<std::string, std::shared_ptr<tenant_router>> routers;
};

struct tenant_module final : node_module {
  explicit tenant_module(const module_context& /*node*/) {}
  void add_services(group& services) override { keep_versions(services, tenants); }
  void release() override { tenants->services.clear(); }

  std::shared_ptr<tenant_keeper> tenants = std::make_shared<tenant_keeper>();
};

class a_module_that_keeps_versions : public simulated_shop {
 protected:
  a_module_that_keeps_versions() : simulated_shop({define_module<tenant_module>("tenants")}) {
    node_.add_version<times<2>>("pricing", "acme");
    pass(1s);
  }

  service<int, int> prices_ = node_.add<times<1>>("pricing");
};

TEST_F(a_module_that_keeps_versions, routes_the_calls_of_a_service_by_tenant) {
  const auto receipt = std::make_shared<call_receipt>();
  EXPECT_EQ(call_often(prices_.with_attributes({.caller = "acme", .receipt = receipt}), 3),
            (counts{{"2", 3}}));
  EXPECT_EQ(receipt->version, "acme");
  EXPECT_EQ(call_often(prices_.with_attributes({.caller = "other"}), 3), (counts{{"1", 3}}));
}

TEST_F(a_module_that_keeps_versions, cannot_lose_a_call_or_send_it_to_workers_of_other_types) {
  EXPECT_EQ(call_often(prices_.with_attributes({.caller = "defect"}), 1), (counts{{"crashed", 1}}));
  const auto echo = [](const std::string& text) { return text; };
  EXPECT_THROW(node_.add_version_workers("pricing", "2", [echo](worker_context&) { return echo; }),
               std::invalid_argument);
  static_cast<void>(node_.add_function("echo", echo));
  auto& routers = world_.find_module<tenant_module>("shop").tenants->routers;
  routers.at("pricing")->known.set(routers.at("echo")->versions());
  EXPECT_EQ(call_often(prices_, 1), (counts{{"bad_config", 1}}));
}

using a_source_of_versions = simulated_shop;

TEST_F(a_source_of_versions, fails_a_rollout_with_the_exception_of_its_loader) {
  const auto prices = node_.add<times<1>>("pricing");
  auto& source = world_.find_module<version_source_handle>("shop");
  source.attach("pricing", std::nullopt);
  source.announce("pricing", {{"2.0", {}}});
  pass(1s);
  ASSERT_FALSE(rollouts().start("pricing", {"2.0"}));
  pass(1s);
  source.load_wanted("pricing", [](const std::string& version) -> result<loaded_model> {
    throw std::runtime_error("no file for " + version);
  });
  pass(2s);
  EXPECT_PRED_FORMAT2(testing::IsSubstring, "no file for 2.0", status().reason);
  EXPECT_EQ(call_often(prices, 3), (counts{{"1", 3}}));
}

TEST(a_node, does_not_start_with_two_keepers_of_versions) {
  options settings;
  settings.log.level = "off";
  EXPECT_THROW(node(settings, {module_of<tenant_module>(), module_of<tenant_module>()}),
               std::logic_error);
}

}  // namespace
}  // namespace troupe::test
