#pragma once

#include <troupe/cluster.hpp>
#include <troupe/pipeline.hpp>

#include <google/protobuf/wrappers.pb.h>

using amount = google::protobuf::DoubleValue;

struct account {  // There is one for each key. It responds with the largest payment so far.
  amount top;
  amount operator()(const amount& paid) { return paid.value() > top.value() ? top = paid : top; }
  [[nodiscard]] amount save() const { return top; }
  void restore(const amount& saved) { top = saved; }
};

template <int Limit>
struct model {
  std::vector<std::string> operator()(const troupe::request_batch<amount>& batch) const {
    std::vector<std::string> risks;
    for (const amount& each : batch) risks.emplace_back(each.value() > Limit ? "high" : "low");
    return risks;
  }
};

inline void install_scoring(troupe::group& node, troupe::cluster_handle& cluster,
                            const troupe::source_of<amount>& payments,
                            const troupe::sink_of<std::string>& risks) {
  auto accounts = cluster.add_keyed<account>("accounts", {.recovery = troupe::key_recovery::store});
  auto scores = node.add<model<1000>>("model", {.batch = {.max_size = 32}});
  node.add_version<model<800>>("model", "2.0");
  auto stages = troupe::stage("account", accounts).then("model", scores);
  troupe::add_pipeline(node, "scoring", payments, stages, risks, {.ordered = true});
}
