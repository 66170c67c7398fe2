// Reads any bytes as a file of findings, and learns from feedback on them.

#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include "actors/modules/learning/import/finding_file.hpp"
#include "actors/modules/learning/patterns.hpp"
#include "actors/modules/learning/ranking.hpp"
#include "tests/fuzz/must.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace troupe;
  constexpr learning::unix_seconds now = 1'700'000'000;
  std::vector<learning::judged_finding> records;
  std::vector<learning::candidate> candidates;
  learning::tallies sums;
  const auto report = learning::read_findings(as_text({data, size}), now, [&](const auto& item) {
    fuzz::must(!item.rule.empty() && item.count > 0 && item.first_seen <= item.last_seen);
    fuzz::must(item.summary == clean_text(item.summary));
    records.push_back({.id = fingerprint(item), .item = item, .group = group_key(item)});
    candidates.push_back(learning::candidate::of(records.back()));
    records.back().judgements.push_back({"a", learning::verdicts.at(size % 4), now});
    add_tallies(sums, records.back());
    return error{};
  });
  fuzz::must(records.size() == (report ? report->findings : 0));
  fuzz::must(learning::rank(candidates, {sums, now}, {}, now).size() == records.size());
  for (const learning::pattern& each : learning::find_patterns(records, now))
    fuzz::must(each.offer == clean_text(each.offer));
  return 0;
}
