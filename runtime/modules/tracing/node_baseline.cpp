#include "runtime/modules/tracing/node_baseline.hpp"

#include <troupe/support/text.hpp>

#include "actors/modules/tracing/trace_index.hpp"
#include "actors/modules/tracing/usual_calls.hpp"
#include "runtime/modules/tracing/baseline_tables.hpp"
#include "runtime/modules/tracing/cluster_events.hpp"

namespace troupe::tracing {
namespace {

/// Of what a program has put into a span, only its name and the address that it has called are left.
trace_baseline::encoded_trace encode_healthy(const trace_tree& tree) {
  std::vector<span> spans;
  spans.reserve(tree.spans.size());
  std::set<std::string> names;
  for (const tree_span& each : tree.spans) {
    span_details details;
    details.name = each.data.name();
    const std::string address = called_address(each.data);
    if (!address.empty()) details.attributes.push_back({"server.address", address});
    names.insert({details.name, address, std::string(each.service), std::string(each.node)});
    span& bare = spans.emplace_back(each.data);
    bare.details = std::make_shared<const span_details>(std::move(details));
  }
  names.erase("");
  return {join(names, " "), to_otlp(spans).SerializeAsString()};
}

span_set decode_healthy(const trace_baseline& baseline, duration before, const logger& log) {
  encoded_traces all;  // Messages that follow each other read as one.
  for (const auto& [id, trace] : baseline.traces) {
    if (trace.start < before) all.bytes.append(trace.content->spans);
  }
  span_set out;
  if (const error problem = read_otlp(all, out))
    log.warn("trace_baseline_unusable", {{"reason", problem.text}});
  // The choice of the traces has used up their weights.
  for (span& each : out.spans) each.trace.position.probability = 1;
  return out;
}

}  // namespace

bool has_silent_member(const cluster_view& view, const std::vector<std::string>& missing) {
  return std::ranges::any_of(view.members, [&](const cluster_member& member) {
    return member.state != member_state::down && std::ranges::count(missing, member.name) > 0 &&
           std::ranges::count(member.services, traces_service) > 0;
  });
}

node_baseline::node_baseline(const module_context& node)
    : node_(node),
      tables_(node.parts.is_simulated ? nullptr : node.find_if_present<store::optional_store>()),
      period_(node.settings<tracing_settings>().baseline_every),
      accept_after_(node.settings<tracing_settings>().accept_after),
      is_restored_(tables_ == nullptr || period_ == duration{0}),
      last_simulated_round_(node.now()) {}

void node_baseline::restore() {
  const std::lock_guard hold(writer_lock_);
  if (is_restored_) return;
  result<restored_baseline> stored = read_baseline(*tables_, node_.name());
  if (!stored)
    return node_.parts.log.warn("trace_baseline_not_restored", {{"reason", stored.error().text}});
  if (stored->unusable_rows > 0) {
    node_.parts.log.warn(
        "trace_baseline_unusable",
        {{"reason", concat({"rows that are damaged or of a later version are left out: ",
                            std::to_string(stored->unusable_rows)})}});
  }
  current_.set(std::move(stored->content));
  is_restored_ = true;
}

void node_baseline::learn(const span_source& source) {
  restore();
  const std::lock_guard hold(writer_lock_);
  if (!is_restored_) return;
  const duration now = node_.wall_time().time_since_epoch();
  span_set spans = source(period_ * 3 / 2);
  if (!spans.missing_members.empty() &&
      has_silent_member(node_.cluster().value_or(cluster_view{}), spans.missing_members)) {
    return node_.parts.log.info("trace_baseline_round_skipped",
                                {{"missing_members", join(spans.missing_members, " ")}});
  }
  const trace_index latest(std::move(spans.kept), std::move(spans.spans));
  trace_baseline next = *current_.get();
  const auto has_expired = [&](const auto& entry) {
    return entry.second.start < now - trace_baseline::max_age;
  };
  if (latest.size() == 0 && std::ranges::none_of(next.traces, has_expired)) return;
  span_set known = decode_healthy(next, duration::max(), node_.parts.log);
  const trace_index healthy({}, std::move(known.spans));
  const std::vector<std::string> accepted = next.learn({.healthy = healthy.all(),
                                                        .latest = latest.all(),
                                                        .learn_until = now - period_ / 2,
                                                        .accept_after = accept_after_,
                                                        .encode = encode_healthy});
  current_.set(std::move(next));
  for (const std::string& service : accepted)
    node_.parts.log.info("slowdown_accepted", {{"service", service}});
  if (tables_ == nullptr) return;
  if (const error problem = write_baseline(*tables_, node_.name(), *current_.get()))
    node_.parts.log.warn("trace_baseline_not_saved", {{"reason", problem.text}});
}

void node_baseline::learn_if_due(const span_source& source) {
  if (period_ == duration{0} || node_.now() - last_simulated_round_ < period_) return;
  last_simulated_round_ = node_.now();
  learn(source);
}

void node_baseline::attach_to(span_set& spans) const {
  duration first = duration::max();
  for (const span& each : spans.spans) first = std::min(first, each.start);
  for (const shared_trace& trace : spans.kept) {
    for (const span& each : *trace.spans) first = std::min(first, each.start);
  }
  spans.remembered = current_.get();
  spans.healthy =
      std::make_shared<span_set>(decode_healthy(*spans.remembered, first, node_.parts.log));
}

std::vector<personal_record> node_baseline::records_of(const data_subject& subject) const {
  const auto baseline = current_.get();
  std::vector<personal_record> out;
  for (const auto& [id, trace] : baseline->traces) {
    if (subject.occurs_in(trace.content->names))
      out.push_back({"traces", concat({"baseline ", to_string(id), ": ", trace.content->names})});
  }
  for (const auto& [service, known] : baseline->incidents) {
    if (subject.occurs_in(service)) out.push_back({"traces", concat({"cause: ", service})});
  }
  return out;
}

void node_baseline::erase(const data_subject& subject) {
  const std::lock_guard hold(writer_lock_);
  current_.update([&](trace_baseline& baseline) {
    std::erase_if(baseline.traces, [&](const auto& entry) {
      return subject.occurs_in(entry.second.content->names);
    });
    std::erase_if(baseline.incidents,
                  [&](const auto& entry) { return subject.occurs_in(entry.first); });
  });
  // The erasure that this node has missed has reached the store.
  if (subject.is_everyone() && tables_ != nullptr && period_ > duration{0}) is_restored_ = false;
}

}  // namespace troupe::tracing
