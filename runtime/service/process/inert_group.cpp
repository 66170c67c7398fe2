// The groups and the handles that `main` gets when it runs again in a worker process.

#include <troupe/module/actor_base.hpp>
#include <troupe/support/text.hpp>

#include "runtime/isolation/border_codec.hpp"
#include "runtime/node/worker_process.hpp"
#include "runtime/service/process/process_child.hpp"
#include "runtime/service/process/process_service.hpp"

namespace troupe::detail {
namespace {

constexpr duration node_grace = std::chrono::seconds(1);  // The node answers by the deadline.

class border_client final : public service_client {
 public:
  border_client(std::string name, const service_codecs& codecs)
      : name_(std::move(name)), codecs_(isolation::border_codecs(codecs)) {}

  [[nodiscard]] time_point now() const override { return std::chrono::steady_clock::now(); }
  void count_rejection() override {}
  // A message would be lost with this process, and nobody could count it. Those of `main` were sent by the node.
  [[nodiscard]] error post(any_value&& /*message*/, const shared_attributes& /*attributes*/,
                           send_mode /*mode*/) override {
    if (link_of_this_process() == nullptr) return {};
    throw std::logic_error(concat({"an isolated worker cannot send to '", name_, "'; call it"}));
  }
  [[nodiscard]] error invalidate(const any_value& /*request*/) override {
    return {errc::bad_input, "an isolated worker cannot invalidate a cache"};
  }

  void send(outgoing_request request, std::move_only_function<void(any_result)> done) override {
    isolation::node_link* const link = link_of_this_process();
    const result<std::string> payload = payload_of(request, link);
    if (!payload) return done(not_run(payload.error()));
    const call_attributes& attributes = or_defaults(request.attributes);
    const auto on_cancel =
        std::make_shared<std::optional<std::stop_callback<std::function<void()>>>>();
    const std::uint64_t id = link->call(
        {.service = name_,
         .request_type = codecs_.request.message_name,
         .response_type = codecs_.response.message_name,
         .context = isolation::context_of(request.deadline, request.id, request.trace, attributes),
         .payload = *payload,
         .version = attributes.version},
        [done = std::move(done), type = codecs_.response, sources = request.attributes,
         on_cancel](const result<std::string>& answer) mutable {
          done(answer ? isolation::decode(type, *answer) : answer.error());
        });
    on_cancel->emplace(attributes.cancel, [link, id] {
      link->send(id, isolation::cancel_message{});
      link->flush();
    });
  }

  [[nodiscard]] any_result call(outgoing_request request) override {
    const time_point end = request.deadline + node_grace;
    const auto response = std::make_shared<awaited_value<any_result>>();
    send(std::move(request), [response](any_result value) { response->set(std::move(value)); });
    while (!response->ready() && now() < end) link_of_this_process().load()->read_briefly();
    return response->take_until({}).value_or(
        error{errc::deadline_exceeded, "no response before the deadline: the node is stuck"});
  }

 private:
  // The node has made the calls of `main` already, and each new process would repeat their effects.
  [[nodiscard]] result<std::string> payload_of(const outgoing_request& request,
                                               const isolation::node_link* link) const {
    if (link == nullptr) {
      return error{errc::unavailable,
                   concat({"main runs again in a worker process, where it cannot call '", name_,
                           "'; add isolated services before the first call"})};
    }
    if (!codecs_.is_serializable()) {
      return error{errc::bad_input, concat({"an isolated worker cannot call '", name_,
                                            "': its request or its response has no codec"})};
    }
    if (error problem = check_attributes(request.attributes)) return problem;
    return isolation::encode(codecs_.request, request.content, link->start().max_message_bytes);
  }

  const std::string name_;
  const service_codecs codecs_;
};

class inert_group final : public supervised_group {
 public:
  inert_group(std::string prefix, service_environment node)
      : supervised_group("services", {}, std::move(node)), prefix_(std::move(prefix)) {}

  std::shared_ptr<service_client> add_service(service_definition definition) override {
    serve_if_ordered(definition, {});
    return client_across_border(prefix_ + definition.name, definition.codecs);
  }
  void add_version(service_definition definition) override {
    serve_if_ordered(definition, definition.options.version.value_or(""));
  }
  std::shared_ptr<supervised_group> add_group(const std::string& name,
                                              const group_options& /*options*/) override {
    return std::make_shared<inert_group>(concat({prefix_, name, "/"}), environment());
  }
  void every(duration /*period*/, const std::string& /*name*/, std::function<void()> /*task*/,
             const task_options& /*options*/) override {}
  void add_actor(supervision::supervised_child /*child*/,
                 const std::shared_ptr<actor_slot>& /*slot*/) override {}
  void remove(const std::string& /*name*/) override {}
  void remove_version(const std::string& /*name*/, const std::string& /*version*/) override {}

 private:
  void serve_if_ordered(const service_definition& definition, const std::string& version) const {
    const worker_order& order = order_of_this_process().value();
    if (prefix_ + definition.name != order.service || version != order.version) return;
    if (definition.command && definition.command->executable) return;
    if (count_addition(order.service, version) == order.count) serve_in_this_process(definition);
  }

  const std::string prefix_;  // "shop/"
};

}  // namespace

std::shared_ptr<supervised_group> make_inert_group(std::shared_ptr<service_host> host) {
  return std::make_shared<inert_group>(std::string(), service_environment{.host = std::move(host)});
}

std::shared_ptr<service_client> client_across_border(const std::string& name,
                                                     const service_codecs& codecs) {
  return std::make_shared<border_client>(name, codecs);
}

}  // namespace troupe::detail
