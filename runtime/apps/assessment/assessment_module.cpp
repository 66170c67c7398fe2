#include "runtime/apps/assessment/assessment_module.hpp"

#include <troupe/module.hpp>
#include <troupe/personal_data.hpp>

#include "runtime/apps/assessment/chat_client.hpp"
#include "runtime/apps/assessment/steps.hpp"

namespace troupe::assessment {
namespace {

using namespace std::chrono_literals;

template <class Value>
Value valid_at_start(result<Value> loaded) {
  if (!loaded) throw std::runtime_error(loaded.error().text);
  return *std::move(loaded);
}

class assessing_module : public node_module {
 public:
  explicit assessing_module(const module_context& node)
      : node_(node),
        discovery_(node.find_if_present<addition_hook>()),
        writer_{.settings = node.settings<llm_settings>()} {}

  void add_services(group& services) override {
    if (!writer_.settings.url.empty()) writer_.send = add_chat_service(services);
    if (discovery_ == nullptr) return;
    const control_list controls =
        valid_at_start(load_controls(node_.settings<assessment_settings>().controls));
    discovery_->set_addition(addition_kind::assessment, assessment_step(controls));
    discovery_->set_addition(addition_kind::summary, summary_step(writer_));
  }

  [[nodiscard]] const chat_sender& sender() const { return writer_.send; }

 private:
  chat_sender add_chat_service(group& services) {
    const llm_settings& settings = writer_.settings;
    const chat_server server = valid_at_start(chat_server_of(settings));
    const auto chat = services.add_function(
        "llm",
        chat_client(settings, server, add_chat_server(services, server), node_.parts.node_metrics),
        {.concurrent = 2,
         .waiting_limit = 64,
         .breaker = {.calls = 10, .minimum_calls = 3, .open_time = 30s, .probes = 1},
         .cache = {.time_to_live = 1h, .max_entries = 1000}});
    return [chat, clock = node_.actors.clock(), timeout = settings.timeout](
               chat_request request, time_point deadline, chat_callback done) {
      // The margin is for the template. Calls that cannot succeed would cost tokens and open the breaker for all.
      const duration left = deadline - clock->now() - 50ms;
      if (left < std::min<duration>(timeout, 1s))
        return done(error{errc::unavailable,
                          "less than a second of the deadline was left; allow more time"});
      chat.call(std::move(request), std::min(left, timeout), std::move(done));
    };
  }

  module_context node_;
  addition_hook* discovery_;
  summary_writer writer_;
};

}  // namespace

result<chat_sender> start_chat_node(const options& settings) {
  if (const auto server = chat_server_of(settings.of<llm_settings>()); !server)
    return server.error();
  try {
    const auto host = std::make_shared<node>(settings, std::vector{assessment_module()});
    return [host](chat_request request, time_point deadline, chat_callback done) {
      host->find_module<assessing_module>().sender()(std::move(request), deadline, std::move(done));
    };
  } catch (const std::runtime_error& problem) {
    return error{errc::bad_config, problem.what()};
  }
}

}  // namespace troupe::assessment

troupe::module_definition troupe::assessment_module() {
  return define_module<assessment::assessing_module>("assessment")
      .built_in()
      .uses("discovery")
      .keeps({{.name = "prompts for summaries",
               .medium = data_medium::unreachable,
               .holds = "with llm.send_payload, the beginnings of messages",
               .kept = "by whoever runs the server at llm.url"}})
      .settings(
          {keys::text("assessment.controls", &assessment_settings::controls,
                      "files that map checks to further controls"),
           keys::text("llm.url", &llm_settings::url,
                      "OpenAI-compatible server for summaries, up to /v1, with a query if it needs "
                      "one, but no secret; a key or payload leaves the machine only over HTTPS"),
           keys::text("llm.model", &llm_settings::model, "name of the model at that server"),
           keys::text("llm.key_file", &llm_settings::key_file,
                      "file with the key of that server, of up to 1,024 characters; it is sent as "
                      "a bearer token, or as api-key if the query has Azure's api-version"),
           keys::text("llm.ca_file", &llm_settings::ca_file,
                      "certificates of the CA of that server, in PEM; empty: those of the system"),
           keys::time("llm.timeout", &llm_settings::timeout, 100 * keys::ms, keys::hour,
                      "time for all attempts at a summary; the deadline of the request also holds, "
                      "and must leave a second"),
           keys::number("llm.attempts", &llm_settings::attempts, 1, 10,
                        "attempts at a summary, after 408, 429, 5xx or a lost connection; "
                        "Retry-After is honoured"),
           keys::number("llm.max_tokens", &llm_settings::max_tokens, 1, 100'000,
                        "tokens of one response"),
           keys::number("llm.tokens_per_hour", &llm_settings::tokens_per_hour, 1, 5e6,
                        "budget of this process; an attempt reserves its bytes plus "
                        "llm.max_tokens, and gets back what it has not used"),
           keys::flag("llm.send_payload", &llm_settings::send_payload,
                      "whether the model gets the first 128 bytes of 8 messages, with recognised "
                      "secrets masked")});
}
