#include "runtime/service/calls/batch_job.hpp"

#include <utility>

#include "messages/failure_rules.hpp"

namespace troupe::detail {

namespace {

/// A member of a batch that nobody waited for any more when the worker began.
struct skipped_member {
  std::size_t index = 0;
  error reason;
};

/// Puts the errors of the skipped members between the results of the others.
struct batch_gaps {
  bool marks_errors = false;
  std::size_t handled = 0;
  std::vector<skipped_member> skipped = {};

  [[nodiscard]] any_result fill(any_result response) const {
    if (!response) return response;
    const auto& results = *static_cast<const any_results*>(response->get());
    if (results.size() != handled) return miscounted_batch(results.size(), handled);
    if (skipped.empty() && std::ranges::all_of(results, &any_result::has_value)) return response;
    any_results all = results;
    for (any_result& each : all) {
      if (!each && marks_errors) each = from_handler(each.error());
    }
    for (const auto& [index, reason] : skipped)
      all.insert(all.begin() + static_cast<std::ptrdiff_t>(index), reason);
    return to_any(std::move(all));
  }
};

class late_batch_response final : public late_response {
 public:
  late_batch_response(std::shared_ptr<late_response> target, batch_gaps gaps)
      : target_(std::move(target)), gaps_(std::move(gaps)) {}

  void deliver(any_result response) override { target_->deliver(gaps_.fill(std::move(response))); }

 private:
  const std::shared_ptr<late_response> target_;
  const batch_gaps gaps_;
};

class batch_unpacker final : public any_worker {
 public:
  batch_unpacker(std::unique_ptr<any_worker> worker, bool marks_errors)
      : worker_(std::move(worker)), marks_errors_(marks_errors) {}

  [[nodiscard]] std::optional<any_result> handle(const any_value& request, call_context& context,
                                                 const make_late_response& later) override {
    const auto& members = static_cast<const batch_job*>(request.get())->members;
    const time_point now = context.now();
    any_batch entries;
    entries.reserve(members.size());
    batch_gaps gaps{marks_errors_};
    for (std::size_t index = 0; index < members.size(); ++index) {
      const service_job& job = *members[index];
      call_context own(job.id, job.trace, job.deadline, context.scope(), job.attributes,
                       job.origin);
      if (now >= job.deadline) {
        gaps.skipped.push_back(
            {index, {errc::deadline_exceeded, "the deadline had passed when the worker was free"}});
      } else if (own.cancelled()) {
        gaps.skipped.push_back({index, {errc::cancelled, "the call was cancelled"}});
      } else {
        if (job.begun) *job.begun = now;
        entries.push_back({job.request, std::move(own)});
      }
    }
    gaps.handled = entries.size();
    if (entries.empty()) return gaps.fill(to_any(any_results{}));
    std::optional<any_result> response = worker_->handle_batch(
        entries, context, [&] { return std::make_shared<late_batch_response>(later(), gaps); });
    if (!response) return std::nullopt;
    return gaps.fill(*std::move(response));
  }

 private:
  const std::unique_ptr<any_worker> worker_;
  const bool marks_errors_;
};

}  // namespace

std::unique_ptr<any_worker> unpack_batches(std::unique_ptr<any_worker> worker, bool marks_errors) {
  return std::make_unique<batch_unpacker>(std::move(worker), marks_errors);
}

}  // namespace troupe::detail
