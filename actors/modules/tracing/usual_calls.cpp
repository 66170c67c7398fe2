#include "actors/modules/tracing/usual_calls.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe::tracing {
namespace {

constexpr double usual_rank = 0.2;
constexpr double fast_rank = 0.05;
constexpr std::size_t edge_samples = 5;
constexpr std::size_t min_names_with_ids = 20;

std::string attribute_text(const span& each, std::initializer_list<std::string_view> keys) {
  for (const std::string_view key : keys) {
    const attribute_list& attributes = each.details->attributes;
    const auto found = std::ranges::find(attributes, key, &attribute::key);
    if (found == attributes.end()) continue;
    if (const auto* text = std::get_if<std::string>(&found->value)) return *text;
    if (const auto* number = std::get_if<std::int64_t>(&found->value))
      return std::to_string(*number);
  }
  return {};
}

/// Without a scheme, a password, a path and a query, since some programs write a whole URL where a host belongs.
std::string host_in(std::string_view url) {
  if (const std::size_t scheme = url.find("://"); scheme != std::string_view::npos)
    url.remove_prefix(scheme + 3);
  if (url.starts_with('/')) return std::string(url.substr(0, url.find('?')));  // a Unix socket
  url = url.substr(0, url.find_first_of("/?#"));
  url.remove_prefix(url.rfind('@') + 1);
  return std::string(url.substr(0, url.find(';')));
}

/// A child, if all children are in one service of other processes.
const tree_span* callee_of(const trace_tree& tree, std::size_t index) {
  const tree_span& caller = tree.spans[index];
  if (caller.size == 1) return nullptr;
  const tree_span& first = tree.spans[index + 1];
  bool is_single = true;
  tree.for_children(index, [&](std::size_t child) {
    const tree_span& each = tree.spans[child];
    is_single = is_single && each.service == first.service &&
                each.data.source->kind != span_kind::consumer &&
                !share_process(caller.data, each.data);
  });
  return is_single ? &first : nullptr;
}

bool begins_process(const trace_tree& tree, const tree_span& each) {
  return each.parent == tree_span::none || !share_process(tree.spans[each.parent].data, each.data);
}

}  // namespace

std::string called_address(const span& each) {
  if (!each.details || each.source->kind != span_kind::client) return {};
  const std::string host = host_in(attribute_text(
      each, {"server.address", "net.peer.name", "peer.hostname", "http.host", "peer.address"}));
  if (!host.empty()) {
    const std::string port = attribute_text(each, {"server.port", "net.peer.port"});
    return port.empty() ? host : concat({host, ":", port});
  }
  const std::string url = attribute_text(each, {"url.full", "http.url"});
  if (url.find("://") != std::string::npos) return host_in(url);
  return attribute_text(each, {"service.peer.name", "upstream_cluster", "rpc.service",
                               "network.peer.address", "net.sock.peer.addr", "net.peer.ip"});
}

void usual_calls::low_times::add(duration time, double weight) {
  samples_.emplace_back(static_cast<float>(time.count()), static_cast<float>(weight));
}

void usual_calls::low_times::finish() {
  if (samples_.empty()) return;
  const duration max_usual = is_known_ ? usual : duration::max();
  const duration max_fast = is_known_ ? fast : duration::max();
  is_known_ = true;
  // A fault may cover all but the first or the last calls. By chance, they are hardly ever all among the fast ones.
  duration at_edge = duration::max();
  if (samples_.size() >= edge_samples) {
    const std::span all(samples_);
    at_edge = duration(
        static_cast<duration::rep>(std::min(std::ranges::max(all.first(edge_samples)).first,
                                            std::ranges::max(all.last(edge_samples)).first)));
  }
  std::ranges::sort(samples_, {}, &std::pair<float, float>::first);
  double total = 0;
  for (const auto& [time, weight] : samples_) total += weight;
  double below = 0;
  for (const auto& [time, weight] : samples_) {
    if (below >= usual_rank * total) break;
    usual = std::min(max_usual, duration(static_cast<duration::rep>(time)));
    if (below < fast_rank * total) fast = std::min({usual, at_edge, max_fast});
    below += weight;
  }
  samples_.clear();
  samples_.shrink_to_fit();
}

void usual_calls::callee_tally::add(std::string_view service) {
  has_several = has_several || (!name.empty() && name != service);
  name = service;
}

usual_calls::usual_calls(const trace_sequence& traces, const trace_sequence& healthy) {
  const auto learn_spans = [&](const trace_tree& tree) {
    for (std::size_t index = 0; index < tree.spans.size(); ++index) learn(tree, index);
  };
  healthy.for_each(learn_spans);
  finish_times(min_healthy_calls);
  for (auto& [key, known] : operations_) known.own.has_baseline = known.own.is_known();
  for (auto& [key, pool] : pools_) pool.has_baseline = pool.is_known();
  traces.for_each(learn_spans);
  finish_times(1);
  for (const auto& [source, found] : last_found_) programs_.insert(source->process->program);
}

// A service with many names that do not repeat has ids in them, so they are one operation.
void usual_calls::pool_unique_names() {
  std::map<low_times*, std::vector<low_times*>> unique;  // by their pool
  for (auto& [key, known] : operations_) {
    if (known.own.samples().size() == 1 && !known.own.is_known())
      unique[&pools_[{std::get<std::string_view>(key), known.lead_of_calls > 0}]].push_back(
          &known.own);
  }
  for (const auto& [pool, members] : unique) {
    if (members.size() < min_names_with_ids) continue;
    for (const low_times* each : members) {
      const auto [time, weight] = each->samples().front();
      pool->add(duration(static_cast<duration::rep>(time)), weight);
    }
    pool->finish();
    for (low_times* each : members) *each = *pool;
  }
}

void usual_calls::finish_times(std::size_t min_samples) {
  pool_unique_names();
  for (auto& [key, known] : operations_) {
    if (known.own.samples().size() >= min_samples) known.own.finish();
    if (known.with_callee.samples().size() >= min_samples) known.with_callee.finish();
  }
}

void usual_calls::learn(const trace_tree& tree, std::size_t index) {
  const tree_span& each = tree.spans[index];
  habits& known = habits_of(each);
  const tree_span* callee = callee_of(tree, index);
  if (callee != nullptr) {
    known.callee.add(callee->service);
    if (std::string address = called_address(each.data); !address.empty())
      addresses_[std::move(address)].add(callee->service);
  }
  if (each.data.code != errc::none) return;
  known.lead_of_calls += callee != nullptr ? 1 : -1;
  known.own.add(each.own, tree.weight);
  if (callee != nullptr) known.with_callee.add(each.data.elapsed(), tree.weight);
}

usual_calls::habits& usual_calls::habits_of(const tree_span& each) const {
  const auto look_up = [&] {
    return &operations_[{each.service, each.data.name(), each.data.source->role}];
  };
  if (&each.data.name() != &each.data.source->name) return *look_up();
  auto& [service, found] = last_found_[each.data.source];
  if (found == nullptr || service != each.service) found = look_up();
  service = each.service;
  return *found;
}

// For a span without children. Other traces know the name of the callee best.
std::string_view usual_calls::absent_callee(const tree_span& each, const habits& known) const {
  const operation& source = *each.data.source;
  const bool is_client = source.kind == span_kind::client;
  const bool may_call =
      is_client || (source.kind == span_kind::internal && known.lead_of_calls > 0);
  const std::string_view by_operation = may_call ? known.callee.single() : "";
  std::string address = called_address(each.data);
  if (!address.empty()) {
    const auto& [text, reached] = *addresses_.try_emplace(std::move(address)).first;
    if (!reached.single().empty()) return reached.single();
    // In Kubernetes, "stock.shop.svc:80" is the service "stock".
    const auto program = programs_.find(std::string_view(text).substr(0, text.find_first_of(".:")));
    if (program != programs_.end()) return *program;
    // A name like "GET" stands for calls to anywhere, unlike that of a method or a route.
    const bool is_specific = !by_operation.empty() && source.name.find('/') != std::string::npos;
    if (source.service.empty() && !is_specific) return text;
  }
  return by_operation.empty() && is_client ? source.service : by_operation;
}

usual_calls::expectation usual_calls::expect(const trace_tree& tree, std::size_t index,
                                             std::string_view caller) const {
  const tree_span& each = tree.spans[index];
  const operation& source = *each.data.source;
  const habits& known = habits_of(each);
  expectation out{.where = {.at = {each.service, each.node}, .version = each.version},
                  .usual = known.own.usual,
                  .fast = known.own.fast,
                  .has_baseline = known.own.has_baseline};
  if (source.role == span_role::call) out.where.kind = site_kind::queue;
  out.failing_at = out.where;
  if (source.role == span_role::call || source.role == span_role::attempt) return out;
  if (const tree_span* callee = callee_of(tree, index)) {
    const bool is_client = source.kind == span_kind::client;
    const bool is_mixed = begins_process(tree, each) && !(is_client && each.depth == 0);
    out.where = {.kind = is_mixed ? site_kind::work_or_link : site_kind::link,
                 .at = {callee->service, callee->node},
                 .caller = {caller, source.process->node},
                 .version = callee->version};
    if (is_client && !is_mixed) out.failing_at = out.where;
    return out;
  }
  const std::string_view absent = each.size == 1 ? absent_callee(each, known) : "";
  if (absent.empty()) return out;
  out.where = {.kind = site_kind::link,
               .at = {absent, source.peer},
               .caller = {caller, source.process->node}};
  out.failing_at = out.where;
  const bool has_spans = programs_.contains(absent) || known.callee.single() == absent;
  out.lacks_callee = has_spans || source.role == span_role::hop;
  if (out.lacks_callee) {
    out.usual = std::max(out.usual, known.with_callee.usual);
    out.fast = std::max(out.fast, known.with_callee.fast);
  }
  return out;
}

std::vector<usual_calls::expectation> usual_calls::of(const trace_tree& tree) const {
  std::vector<expectation> out;
  out.reserve(tree.spans.size());
  std::vector<std::string_view> callers;  // whose code has begun each span
  callers.reserve(tree.spans.size());
  for (const tree_span& each : tree.spans) {
    const operation& source = *each.data.source;
    std::string_view caller = each.service;
    if (source.kind == span_kind::client && !source.service.empty())
      caller = begins_process(tree, each) ? source.process->program : callers[each.parent];
    callers.push_back(caller);
    out.push_back(expect(tree, out.size(), caller));
  }
  return out;
}

}  // namespace troupe::tracing
