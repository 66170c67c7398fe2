#include "runtime/modules/tracing/files/shared_ids.hpp"

#include <troupe/support/mix.hpp>

#include <algorithm>
#include <map>
#include <span>
#include <tuple>
#include <utility>

#include "runtime/modules/tracing/files/flat_span.hpp"

namespace troupe::tracing {
namespace {

using process_name = std::pair<std::string_view, std::string_view>;

process_name process_name_of(const span& each) {
  return {each.source->process->program, each.source->process->node};
}

bool is_addition(const span& each) { return each.start == duration(start_of_addition); }

bool is_receiving(const span& each) {
  return each.source->kind == span_kind::server || each.source->kind == span_kind::consumer;
}

// A record that is no longer needed loses its operation.
void merge_record(span& record, span& target) {
  if (record.has_failed() && !target.has_failed()) {
    span_details details = target.details ? *target.details : span_details{};
    details.error = record.error_type();
    target.details = std::make_shared<const span_details>(std::move(details));
    target.code = record.code;
  }
  if (target.status == 0) target.status = record.status;
  record.source = nullptr;
}

/// Returns the different spans among the records of one id: senders first, then by process and start.
std::vector<span*> distinct_spans(std::span<span> records) {
  const auto identity = [](const span& each) {
    return std::tuple(is_addition(each), is_receiving(each), process_name_of(each), each.start);
  };
  std::ranges::sort(records, {},
                    [&](const span& each) { return std::pair(identity(each), -each.end); });
  std::vector<span*> distinct;
  std::map<process_name, span*> of_process;
  for (span& record : records) {
    if (!is_addition(record)) {
      if (!distinct.empty() && identity(*distinct.back()) == identity(record)) {
        merge_record(record, *distinct.back());
      } else {
        of_process[process_name_of(record)] = distinct.emplace_back(&record);
      }
    } else if (!distinct.empty()) {
      const auto same = of_process.find(process_name_of(record));
      merge_record(record, same == of_process.end() ? *distinct.back() : *same->second);
    }
  }
  return distinct;
}

/// The spans that had one id, and the children that name it.
class shared_id {
 public:
  explicit shared_id(const std::vector<span*>& spans) : fallback_(spans.back()) {
    for (span* each : spans) by_start_.try_emplace({process_name_of(*each), each->start}, each);
  }

  /// The one in the process of the child that began last before it, or else a server.
  [[nodiscard]] const span& parent_of(const span& child) const {
    const process_name process = process_name_of(child);
    const auto later = by_start_.upper_bound({process, child.start});
    if (later != by_start_.begin() && std::prev(later)->first.first == process)
      return *std::prev(later)->second;
    return later != by_start_.end() && later->first.first == process ? *later->second : *fallback_;
  }

 private:
  std::map<std::pair<process_name, duration>, const span*> by_start_;
  const span* fallback_;
};

// `trace` is in the order of the ids.
void separate_in_trace(std::span<span> trace) {
  std::map<std::uint64_t, shared_id> shared;
  std::vector<std::pair<span*, std::uint64_t>> servers;  // with the ids of their clients
  for (auto first = trace.begin(); first != trace.end();) {
    const std::uint64_t id = first->id();
    const auto last = std::ranges::upper_bound(first, trace.end(), id, {}, &span::id);
    const std::vector<span*> spans = distinct_spans({std::exchange(first, last), last});
    if (spans.size() > 1) shared.try_emplace(id, spans);
    for (std::size_t index = 1; index < spans.size(); ++index) {
      spans[index]->trace.position.span = std::max<std::uint64_t>(1, mix(id, index));
      if (is_receiving(*spans[index]) && !is_receiving(*spans[0]))
        servers.emplace_back(spans[index], id);
    }
  }
  for (span& child : trace) {
    const auto parents = shared.find(child.parent);
    if (child.source != nullptr && parents != shared.end())
      child.parent = parents->second.parent_of(child).id();
  }
  for (const auto& [server, client] : servers) {
    server->parent = client;
    server->parent_at = parent_place::node;
  }
}

// Most files share none, and hashes are sorted much faster than spans.
bool may_share_ids(const std::vector<span>& spans) {
  std::vector<std::uint64_t> hashes;
  hashes.reserve(spans.size());
  for (const span& each : spans)
    hashes.push_back(mix_bits(mix_bits(each.trace.high) ^ each.trace.low) ^ each.id());
  std::ranges::sort(hashes);
  return std::ranges::adjacent_find(hashes) != hashes.end();
}

}  // namespace

std::size_t separate_shared_ids(std::vector<span>& spans) {
  if (may_share_ids(spans)) {
    std::ranges::sort(spans, {}, [](const span& each) {
      return std::tuple(each.trace.high, each.trace.low, each.id());
    });
    for (auto first = spans.begin(); first != spans.end();) {
      const auto last =
          std::ranges::upper_bound(first, spans.end(), first->trace, {}, &span::trace);
      separate_in_trace({std::exchange(first, last), last});
    }
    std::erase_if(spans, [](const span& each) { return each.source == nullptr; });
  }
  return std::erase_if(spans, is_addition);
}

}  // namespace troupe::tracing
