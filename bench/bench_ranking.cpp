// bench_ranking: the processor time of ranking and insights, without the store.
// bench_ranking TRUE FALSE SEED: replays two files of findings for bench/learning/replay.py.

#include <fmt/core.h>
#include <troupe/rng.hpp>

#include <algorithm>
#include <ctime>
#include <stdexcept>

#include "actors/modules/learning/import/finding_file.hpp"
#include "actors/modules/learning/insights.hpp"
#include "actors/modules/learning/patterns.hpp"
#include "actors/modules/learning/ranking.hpp"

namespace troupe::learning {
namespace {

constexpr std::size_t replayed_judgements = 100;

struct labelled_finding : judged_finding {
  bool is_true = false;
};

enum class queue_order : std::uint8_t { severity, without_feedback, learned };

/// Three simulated people, who always judge the first open finding of their queue.
class simulated_team {
 public:
  simulated_team(queue_order order, std::uint64_t seed) : order_(order), random_(seed) {}

  void receive(labelled_finding record) {
    now_ = record.created = record.updated = record.item.first_seen;
    record.id = fingerprint(record.item);
    record.group = group_key(record.item);
    records_.try_emplace({record.id, record.is_true}, record);
  }

  /// Returns whether there was an open finding.
  bool judge() {
    const std::vector<labelled_finding*> page = first_page(order_);
    if (page.empty()) return false;
    const bool accepts = page[0]->is_true != random_.chance(0.1);
    page[0]->judgements.push_back(
        {std::to_string(random_.below(3)), accepts ? verdict::right : verdict::wrong, now_});
    if (order_ == queue_order::learned) add_tallies(sums_, *page[0]);
    for (const threshold_step& step : next_threshold_steps({sums_, now_}, thresholds_, now_))
      thresholds_[step.rule] = {step.to_percent, now_};
    return true;
  }

  std::vector<labelled_finding*> first_page(queue_order order) {
    std::vector<labelled_finding*> open;
    std::vector<candidate> candidates;
    for (auto& [key, record] : records_) {
      if (!record.judgements.empty()) continue;
      open.push_back(&record);
      candidates.push_back(candidate::of(record));
    }
    std::vector<labelled_finding*> page = open;
    if (order == queue_order::severity)
      std::ranges::stable_sort(page, std::greater(), [](const labelled_finding* each) {
        return std::pair(each->item.level, each->created);
      });
    else
      std::ranges::transform(rank(candidates, {sums_, now_}, thresholds_, now_), page.begin(),
                             [&](const ranked_finding& entry) { return open[entry.index]; });
    page.resize(std::min(page.size(), first_page_size));
    return page;
  }

 private:
  queue_order order_;
  rng random_;
  std::map<std::pair<std::string, bool>, labelled_finding> records_;  // Repeats are dropped.
  tallies sums_;
  threshold_table thresholds_;
  unix_seconds now_ = 0;
};

// The judgements are spread over the first half of the stream, and the page is taken at its end.
void replay_stream(const std::vector<labelled_finding>& stream, queue_order order,
                   std::uint64_t seed) {
  simulated_team team(order, seed);
  std::size_t judged = 0;
  for (std::size_t index = 1; index <= stream.size(); ++index) {
    team.receive(stream[index - 1]);
    const std::size_t due =
        replayed_judgements * std::min(2 * index, stream.size()) / stream.size();
    while (judged < due && team.judge()) ++judged;
  }
  const std::vector<labelled_finding*> page = team.first_page(order);
  if (page.size() < first_page_size) throw std::runtime_error("the stream is too short");
  const auto is_grave = [](auto* each) {
    return each->is_true && each->item.level == severity::critical;
  };
  const auto pushed_off = std::ranges::count_if(
      team.first_page(queue_order::severity),
      [&](auto* each) { return is_grave(each) && std::ranges::count(page, each) == 0; });
  fmt::print("{} {} {}\n", std::ranges::count(page, false, &labelled_finding::is_true),
             std::ranges::count_if(page, is_grave), pushed_off);
}

void replay_files(const char* true_path, const char* false_path, std::uint64_t seed) {
  std::vector<labelled_finding> stream;
  for (const char* path : {true_path, false_path}) {
    const auto report = read_finding_file(path, 0, [&](finding item) {
      stream.push_back({{.item = std::move(item)}, path == true_path});
      return error{};
    });
    if (!report) throw std::runtime_error(report.error().text);
    if (report->rejected > 0) throw std::runtime_error(report->problems.front());
  }
  std::shuffle(stream.begin(), stream.end(), rng(seed));  // The label must not decide a tie.
  std::ranges::stable_sort(stream, {}, [](const auto& each) { return each.item.first_seen; });
  for (const queue_order order :
       {queue_order::severity, queue_order::without_feedback, queue_order::learned})
    replay_stream(stream, order, seed);
}

void print_learning_costs(std::size_t findings) {
  constexpr unix_seconds now = 1'800'000'000;
  rng random(1);
  std::vector<judged_finding> records(findings);
  std::vector<candidate> candidates;
  for (judged_finding& record : records) {
    const std::size_t rule = random.below(200);
    record.id = std::to_string(candidates.size());
    record.item = {.rule = fmt::format("rule_{}", rule),
                   .category = fmt::format("category_{}", rule % 12),
                   .level = severities.at(rule % 5),
                   .confidence = random.uniform(),
                   .source = fmt::format("10.0.0.{}", random.below(250))};
    record.group = group_key(record.item);
    record.created = now - random.between(1, 365) * day_in_seconds;
    for (const char* person : {"a", "b", "c", "d", "e"})
      record.judgements.push_back({person, verdicts.at(random.below(4)), record.created + 600});
    candidates.push_back(candidate::of(record));
  }
  const auto timed = [&](const char* name, const auto& work) {
    const std::clock_t start = std::clock();
    auto outcome = work();
    fmt::print("{} findings: {:7.1f} ms {}\n", findings,
               1e3 * static_cast<double>(std::clock() - start) / CLOCKS_PER_SEC, name);
    return outcome;
  };
  const tallies sums = timed("all tallies anew", [&] {
    tallies all;
    for (const judged_finding& record : records) add_tallies(all, record);
    return all;
  });
  const knowledge learned = timed("precision", [&] { return knowledge(sums, now); });
  timed("rank 1,000", [&] { return rank(std::span(candidates).first(1000), learned, {}, now); });
  timed("rank all", [&] { return rank(candidates, learned, {}, now); });
  const example_lookup example = [](const std::string&) { return finding{}; };
  timed("insights", [&] { return compute_insights(sums, learned, {}, example, now); });
  timed("patterns", [&] { return find_patterns(records, now); });
}

}  // namespace
}  // namespace troupe::learning

int main(int argc, char** argv) try {
  if (argc == 4) {
    troupe::learning::replay_files(argv[1], argv[2], std::stoull(argv[3]));
    return 0;
  }
  if (argc != 1) throw std::runtime_error("usage: bench_ranking [TRUE FALSE SEED]");
  troupe::learning::print_learning_costs(10'000);
  troupe::learning::print_learning_costs(100'000);
} catch (const std::exception& problem) {
  std::fprintf(stderr, "%s\n", problem.what());
  return 1;
}
