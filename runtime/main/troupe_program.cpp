#include "runtime/main/troupe_program.hpp"

#include <troupe/alerts.hpp>
#include <troupe/anomalies.hpp>
#include <troupe/assessment.hpp>
#include <troupe/dead_letters.hpp>
#include <troupe/detection.hpp>
#include <troupe/discovery.hpp>
#include <troupe/grpc_services.hpp>
#include <troupe/jobs.hpp>
#include <troupe/kafka.hpp>
#include <troupe/learning.hpp>
#include <troupe/models.hpp>
#include <troupe/pipeline.hpp>
#include <troupe/privacy.hpp>
#include <troupe/retraining.hpp>
#include <troupe/serving.hpp>
#include <troupe/tracing_grpc.hpp>

#include "runtime/cli/command_line.hpp"
#include "runtime/main/demo_command.hpp"
#include "runtime/main/traffic_methods.hpp"

namespace troupe::app {

/// The pages of docs/ that are topics, by file name. CMakeLists.txt generates it.
std::map<std::string_view, std::string_view> topic_files();

namespace {

// They are for the nodes of other programs: no pipeline of this one stores its dead letters.
void add_dead_letter_commands(cli::command_table& table) {
  table.commands.push_back({{.name = "dead-letters",
                             .description = "The items that pipelines have given up",
                             .examples = "  troupe dead-letters list",
                             .run = {}},
                            {}});
  for (const command& each : dead_letter_commands()) table.commands.push_back({each, {}});
}

// Releases have had these topics, whose pages are parts of others. Without ".md" they are not listed.
std::map<std::string_view, std::string_view> help_topics() {
  std::map<std::string_view, std::string_view> topics = topic_files();
  topics["versions"] = topics.at("new-code.md");
  topics["cluster-details"] = topics.at("cluster.md");
  topics["operations-details"] = topics.at("operations.md");
  topics["rollout-details"] = topics.at("rollouts.md");
  topics["serving-details"] = topics.at("serving.md");
  return topics;
}

}  // namespace

program troupe_program() {
  return {.name = "troupe",
          .description =
              "Runs supervised services, and finds unknown protocols and threats in traffic.",
          .modules = {{discovery_module(), discovery_commands},
                      {detection_module(), detection_commands},
                      kafka_module(),
                      {assessment_module(), assessment_commands},
                      {learning_module(), learning_commands},
                      retraining_module(),
                      {serving_module(), serving_commands},
                      inference_module(),
                      traffic_methods_module(),
                      grpc_module(),
                      {pipelines_module(), add_dead_letter_commands},
                      {models_module(), models_commands},
                      {rollouts_module(), rollouts_commands},
                      {tracing_module_with_grpc(), tracing_commands},
                      {anomalies_module(), anomalies_commands},
                      {alerts_module(), alerts_commands},
                      {jobs_module(), jobs_commands},
                      {privacy_module(), privacy_commands},
                      {cluster_module(when_unconfigured::alone), cluster_commands},
                      {store_module(), store_commands}},
          .examples = "  troupe demo\n  troupe discover capture.pcap\n  troupe-chaos --help",
          .topics = help_topics(),
          .commands = {demo_command()}};
}

}  // namespace troupe::app
