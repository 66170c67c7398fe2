#include "chaos/discovery/model/answer_check.hpp"

#include <numeric>

#include "chaos/discovery/model/answer_model.hpp"

namespace troupe::chaos {

answer_check::answer_check(const std::vector<traffic_group_ptr>& contents, conditions run)
    : run_(run) {
  for (const auto& input : contents) {
    contents_.push_back(
        {.input = input, .hash = hash_of(*input), .first_sent = {}, .checked_stats = {}});
  }
}

void answer_check::note_sent(const request_record& record, time_point now) {
  auto& first = contents_[record.content_index].first_sent;
  if (!first) first = now;
}

std::string answer_check::find_mismatch(const request_record& record,
                                        const discovery_request& request,
                                        const discovery_result& result, duration max_added_age) {
  auto& content = contents_[record.content_index];
  if (result.id.value != record.number) return "the answer is named after another request";
  if (result.mode != request.mode) return "the answer is of another mode";
  if (record.strict && (result.partial || result.fallback_used != fallback::none)) {
    return "the answer is a fallback that was not asked for";
  }
  if (result.input != content.hash) return "the answer is about another input";
  const auto& stats = result.found.stats;
  if (stats && stats->messages != content.input->messages.size())
    return "the statistics are of another input";
  if (stats && stats != content.checked_stats && !stats->cut_short) {
    // Modelled stages leave the histogram empty.
    const auto counted =
        std::accumulate(stats->histogram.begin(), stats->histogram.end(), std::uint64_t{0});
    if (counted != 0 && counted != stats->bytes) return "the statistics do not add up";
    content.checked_stats = stats;
  }
  if (!run_.complete) return {};
  return find_contradiction(request, result,
                            {.latency = record.answered - record.sent,
                             .input_known_for = record.answered - *content.first_sent,
                             .max_added_age = max_added_age,
                             .clocks_agree = run_.clocks_agree});
}

}  // namespace troupe::chaos
