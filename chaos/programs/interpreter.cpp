#include "chaos/programs/interpreter.hpp"

#include <fmt/format.h>

namespace troupe::chaos::programs {

service<Work, Applied> handle_for(const service<Work, Applied>& all, const std::string& key) {
  auto client = key.empty() ? nullptr : all.client()->client_of_key(key);
  return client ? service<Work, Applied>(std::move(client)) : all;
}

const trouble_plan* run_state::flaw_of(const Work& work) const {
  if (work.caller() == 0) return nullptr;
  const trouble_plan& trouble = played.troubles.at(work.caller() - 1);
  return trouble.target == work.operation() ? &trouble : nullptr;
}

std::string run_state::key_of(const Work& work) const {
  const operation& handled = played.operations.at(work.operation());
  if (!has_keys(played.kind_of(handled))) return {};
  if (handled.erases) return work.id();
  return fmt::format("{}-{}-{}", work.caller(), handled.via == route::await ? work.operation() : 0,
                     work.key());
}

bool interpreter::lacks(release_change change, std::size_t service) const {
  return lacking_ != nullptr && lacking_->change == change &&
         run_.played.operations[lacking_->target].service == service;
}

const trouble_plan* interpreter::active(trouble_kind kind, const Work& work) const {
  const trouble_plan* trouble = run_.played.find(kind);
  if (!run_.active_troubles.contains(trouble)) return nullptr;
  const bool is_hit = trouble->is_caller() ? run_.flaw_of(work) == trouble
                                           : run_.played.operations[trouble->target].service ==
                                                 operation_of(work).service;
  return is_hit ? trouble : nullptr;
}

error interpreter::begin(const Work& work) const {
  run_.book.begin(work);
  if (work.is_new_kind() && lacking_ != nullptr)
    return {errc::bad_input, "this release does not know the request"};
  if (const trouble_plan* flaw = run_.flaw_of(work);
      flaw != nullptr && flaw->kind == trouble_kind::refused)
    return {errc::bad_input, "the handler refuses the request"};
  if (active(trouble_kind::throws, work) != nullptr) {
    run_.book.record_exception(work);
    throw std::runtime_error("the request is fatal");
  }
  if (const trouble_plan* trouble = active(trouble_kind::fails, work))
    return {trouble->code, "the request cannot be done now"};
  if (const trouble_plan* trouble = active(trouble_kind::outage, work))
    return {trouble->code, "a dependency is down"};
  if (const trouble_plan* trouble = active(trouble_kind::bad_node, work);
      trouble != nullptr && node_ == "n2")
    return {trouble->code, "this node is broken"};
  return {};
}

// A child has the neighbour of its parent's key, so work goes back and forth between two keys.
std::vector<Work> interpreter::children_of(const Work& work) const {
  const operation& parent = operation_of(work);
  const trouble_plan* deploy = run_.played.find(trouble_kind::deploy);
  std::vector<Work> children;
  for (const std::size_t index : parent.children) {
    const operation& next = run_.played.operations[index];
    const bool is_background = next.via != route::await && next.via != route::feed;
    if (lacks(release_change::service, next.service) ||
        (is_background && lacks(release_change::background, parent.service)))
      continue;
    for (std::uint32_t copy = 0; copy < next.count; ++copy) {
      Work& child = children.emplace_back(work);
      child.set_id(fmt::format("{}.{}{}", work.id(), index, static_cast<char>('a' + copy)));
      child.set_operation(static_cast<std::uint32_t>(index));
      child.set_key(work.key() ^ (copy + 1));
      child.set_is_new_kind(deploy != nullptr && lacking_ == nullptr &&
                            deploy->change == release_change::request_kind &&
                            deploy->target == index);
    }
  }
  return children;
}

std::vector<std::pair<service<Work, Applied>, Work>> interpreter::calls_of(const Work& work) const {
  std::vector<std::pair<service<Work, Applied>, Work>> calls;
  for (const Work& child : children_of(work)) {
    if (operation_of(child).via != route::await) continue;
    run_.book.issue(child);
    calls.emplace_back(handle_for(services.at(operation_of(child).service), run_.key_of(child)),
                       child);
  }
  return calls;
}

error interpreter::start(const Work& child, bool is_stored, const call_context& context) const {
  const operation& next = operation_of(child);
  if (next.via == route::send)
    this_key(context).send(service_name(next.service), run_.key_of(child), child);
  if (next.via == route::timer) this_key(context).set_timer(child.id(), next.delay, child);
  if (next.via != route::publish) return {};
  return is_stored ? topics.at(true).publish_stored(this_key(context), child)
                   : topics.at(false).publish(child);
}

error interpreter::finish(const Work& work, const call_context& context,
                          std::size_t batch_size) const {
  const operation& handled = operation_of(work);
  const service_kind kind = run_.played.kind_of(handled);
  const trouble_plan* slowness = active(trouble_kind::slow, work);
  context.simulated_cost(
      handled.cost +
      std::chrono::milliseconds(slowness == nullptr ? 0 : slowness->amount / batch_size));
  const std::vector<Work> children = children_of(work);
  std::map<std::size_t, std::vector<Work>> items;
  for (const Work& child : children) {
    if (operation_of(child).via == route::await) continue;
    run_.book.issue(child);
    if (operation_of(child).via == route::feed) items[child.operation()].push_back(child);
    if (error problem = start(child, kind == service_kind::stored, context)) return problem;
  }
  for (auto& [index, pieces] : items) {
    if (error problem = inlets.at(index).offer(
            std::move(pieces), {.key = fmt::format("{}-{}", work.caller(), work.key())}))
      return problem;
  }
  if (handled.erases) this_key(context).erase();
  run_.book.finish(work, has_keys(kind) ? this_key(context).name() : "", children);
  return {};
}

}  // namespace troupe::chaos::programs
