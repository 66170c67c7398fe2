#include <troupe/cluster_simulation.hpp>

#include <google/protobuf/wrappers.pb.h>
#include <gtest/gtest.h>

namespace troupe {
namespace {

using namespace std::chrono_literals;

TEST(readiness_in_a_cluster, an_outage_of_the_store_takes_out_only_nodes_without_other_services) {
  using google::protobuf::BytesValue;
  struct mirror {
    BytesValue operator()(const BytesValue& request) const { return request; }
  };
  simulation world;
  cluster_simulation nodes(world, 1, [](group& /*node*/, cluster_handle& members) {
    members.add_singleton<mirror>("single");
  });
  nodes.add_node("n2", [](group& node, cluster_handle& members) {
    members.add_singleton<mirror>("single");
    node.add<mirror>("stateless");
  });
  world.inject("store_stall", "from: 1s, lasts: 9s");
  std::map<std::string, std::vector<int>> statuses;
  for (const duration time : {1s, 9s, 15s}) {
    for (const char* name : {"n1", "n2"}) {
      world.at(time, [&, name] {
        world.request(name, {.path = "/health/ready"},
                      [&, name](const result<http_response>& response) {
                        statuses[name].push_back(response ? response->status : 0);
                      });
      });
    }
  }
  const auto report = world.run(16s);
  EXPECT_EQ(statuses["n1"], (std::vector{200, 503, 200})) << report;
  EXPECT_EQ(statuses["n2"], (std::vector{200, 200, 200}));
}

}  // namespace
}  // namespace troupe
