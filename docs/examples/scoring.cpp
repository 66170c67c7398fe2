// Scores the topic "payments" into "risks", with a canary of the model: scoring BROKERS STORE_FILE

#include <troupe/kafka_pipeline.hpp>
#include <troupe/module.hpp>
#include <troupe/rollouts.hpp>

#include <iostream>

#include "scoring.hpp"

int main(int argc, char** argv) try {
  if (argc != 3) return 2;
  troupe::options settings;
  settings.of<troupe::kafka_settings>().brokers = argv[1];
  settings.store.file = argv[2];
  troupe::cluster_node node(settings, {troupe::kafka_module(), troupe::rollouts_module()});
  auto& kafka = node.find_module<troupe::kafka_handle>();
  const auto payments = troupe::topic_source<amount>(kafka, {.topic = "payments"});
  install_scoring(node, node, payments, troupe::topic_sink<std::string>(kafka, {.topic = "risks"}));
  if (const auto problem = node.find_module<troupe::rollouts_handle>().start("model", {"2.0"}))
    std::cerr << "no canary: " << problem.text << '\n';
  std::cin.get();  // The stop of the node drains the pipeline.
} catch (const std::exception& problem) {
  std::cerr << problem.what() << '\n';
  return 1;
}
