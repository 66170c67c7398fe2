#include "actors/tracing/root_cause.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <cmath>

#include "actors/tracing/origins.hpp"
#include "actors/tracing/waterfall.hpp"

namespace troupe::tracing {
namespace {

using std::string_view;
using origin_list = std::vector<std::reference_wrapper<const noted_origin>>;

constexpr std::size_t periods = 32;
constexpr double min_surprise = 11;  // the logarithm of a likelihood ratio
constexpr double min_increase = 4;
constexpr double min_steady_ratio = 0.15;
constexpr std::size_t max_suspects = 10;

/// A sum of weighted values that knows how many independent ones it is worth (Kish).
struct weighted_sum {
  double sum = 0;
  double squares = 0;

  void add(double value) {
    sum += value;
    squares += value * value;
  }
  [[nodiscard]] double effective_count() const { return sum > 0 ? sum * sum / squares : 0; }
};

/// Cuts the time into periods with about equal numbers of requests.
class timeline {
 public:
  explicit timeline(const std::vector<double>& weights) {
    for (const double weight : weights) {
      total_.add(weight);
      max_weight_ = std::max(max_weight_, weight);
    }
    double before = 0;
    period_of_.reserve(weights.size());
    for (const double weight : weights) {
      period_of_.push_back(
          std::min(periods - 1, static_cast<std::size_t>(before / total_.sum * periods)));
      ratios_.at(period_of_.back()) += weight / total_.sum;
      before += weight;
    }
  }

  /// Those of the origins that fall into the part of the time where they are most surprising. Empty if
  /// they are spread evenly.
  [[nodiscard]] origin_list surge_of(const origin_list& origins) const {
    std::array<double, periods> values = {};
    weighted_sum total;
    for (const noted_origin& each : origins) {
      const double value =
          each.weight * (each.delay > duration{0} ? in_milliseconds(each.delay) : 1);
      values.at(period_of(each)) += value;
      total.add(value);
    }
    if (origins.empty()) return {};
    // The numbers of requests are estimates as well.
    const double count = 1 / (1 / total.effective_count() + 1 / total_.effective_count());
    std::tuple<double, std::size_t, std::size_t> best{min_surprise, periods, 0};
    for (std::size_t first = 0; first < periods; ++first) {
      double seen = 0;
      double expected = 0;
      for (std::size_t last = first; last < periods; ++last) {
        seen += values.at(last) / total.sum;
        expected += ratios_.at(last);
        best = std::max(best, {count * divergence(seen, expected), first, last});
      }
    }
    origin_list out;
    std::ranges::copy_if(origins, std::back_inserter(out), [&](const noted_origin& each) {
      return period_of(each) >= std::get<1>(best) && period_of(each) <= std::get<2>(best);
    });
    return out;
  }

  /// How many requests may well have gone by without a trace.
  [[nodiscard]] double unseen_requests() const { return 3 * (max_weight_ - 1); }

 private:
  static double divergence(double seen, double expected) {
    if (expected <= 0 || expected > 0.999 ||
        seen * (1 - expected) < min_increase * expected * (1 - seen))
      return 0;
    const double rest = seen < 1 ? (1 - seen) * std::log((1 - seen) / (1 - expected)) : 0;
    return seen * std::log(seen / expected) + rest;
  }
  [[nodiscard]] std::size_t period_of(const noted_origin& each) const {
    return period_of_[each.trace];
  }

  weighted_sum total_;
  double max_weight_ = 1;
  std::vector<std::size_t> period_of_;
  std::array<double, periods> ratios_ = {};
};

/// All that begins at one service.
struct dossier {
  // Each of these has failures first, and then delays.
  std::array<origin_list, 2> own = {};
  std::array<origin_list, 2> passive = {};  // queues, rejections and open breakers
  origin_list unseen = {};
  weighted_sum requests = {};  // that have reached it
  std::size_t last_trace = SIZE_MAX;
  origin_list unusual = {};    // what makes it a cause
  origin_list followers = {};  // passive symptoms of its callers

  void add(const noted_origin& found) {
    if (found.kind == symptom::unseen) return unseen.push_back(std::cref(found));
    (found.kind >= symptom::queue ? passive : own)
        .at(found.delay > duration{0} ? 1 : 0)
        .emplace_back(found);
  }
  [[nodiscard]] origin_list all() const {
    origin_list out;
    for (const origin_list* part :
         {&own.front(), &own.back(), &passive.front(), &passive.back(), &unseen})
      out.insert(out.end(), part->begin(), part->end());
    return out;
  }
};
using dossiers = std::map<string_view, dossier>;

// The lower end of Wilson's interval keeps one failure in a few calls of many services from counting.
bool is_steadily_bad(const origin_list& failures, const dossier& service, const timeline& time) {
  double failed = 0;
  for (const noted_origin& each : failures) failed += each.weight;
  const double ratio = std::min(1.0, failed / (service.requests.sum + time.unseen_requests()));
  const double count = service.requests.effective_count();
  const double lower =
      (ratio + 2 / count - 2 * std::sqrt((ratio * (1 - ratio) + 1 / count) / count)) /
      (1 + 4 / count);
  return ratio >= min_steady_ratio && lower >= min_steady_ratio / 3;
}

void find_unusual(const std::array<origin_list, 2>& origins, dossier& service,
                  const timeline& time) {
  origin_list failures = time.surge_of(origins[0]);
  if (failures.empty() && is_steadily_bad(origins[0], service, time)) failures = origins[0];
  for (const origin_list& part : {failures, time.surge_of(origins[1])})
    service.unusual.insert(service.unusual.end(), part.begin(), part.end());
}

void explain_passive_symptoms(dossiers& services, const timeline& time) {
  std::map<string_view, std::map<string_view, double>> causes_behind;
  for (const auto& [name, service] : services) {
    for (const noted_origin& each : service.unusual) {
      for (const string_view caller : each.place->path) causes_behind[caller][name] += each.weight;
    }
  }
  for (auto& [name, service] : services) {
    const auto behind = causes_behind.find(name);
    if (behind == causes_behind.end()) {
      find_unusual(service.passive, service, time);
      continue;
    }
    const auto weight = [](const auto& entry) { return entry.second; };
    origin_list& followers =
        services.at(std::ranges::max_element(behind->second, {}, weight)->first).followers;
    for (origin_list& part : service.passive) {
      followers.insert(followers.end(), part.begin(), part.end());
      part.clear();
    }
  }
}

/// The value with the most weight, and its part of all.
template <class Project>
auto most_common(const origin_list& origins, const Project& project) {
  std::map<decltype(project(origins.front())), double> weights;
  double total = 0;
  for (const noted_origin& each : origins) {
    weights[project(each)] += each.weight;
    total += each.weight;
  }
  const auto best =
      std::ranges::max_element(weights, {}, [](const auto& entry) { return entry.second; });
  return std::pair(best->first, best->second / total);
}

std::string common_text(const origin_list& origins, string_view origin_place::*member) {
  const auto [text, ratio] =
      most_common(origins, [member](const noted_origin& each) { return each.place->*member; });
  return std::string(ratio >= 0.8 ? text : "");
}

std::string verb_of(const origin_list& origins, bool is_first) {
  const symptom kind =
      most_common(origins, [](const noted_origin& each) { return each.kind; }).first;
  const noted_origin& example = *std::ranges::find(origins, kind, &noted_origin::kind);
  const string_view first = is_first ? " first" : "";
  switch (kind) {
    case symptom::crash: return concat({"crashed", first});
    case symptom::error: return concat({"failed", first, " (", example.place->error, ")"});
    case symptom::timeout: return "took too long";
    case symptom::no_reply: return "did not respond";
    case symptom::slow: return concat({"was slow, by ", time_text(example.delay), " for example"});
    case symptom::queue: return "let calls wait in its queue";
    case symptom::rejection: return "rejected calls";
    case symptom::open_breaker: return "had its breaker open";
    case symptom::unseen: break;
  }
  return "or something that it calls was at fault, and its spans are missing";
}

std::string effects_of(const suspect& found, const origin_list& origins) {
  const string_view root = most_common(origins, [](const noted_origin& each) {
                             return string_view(each.place->root);
                           }).first;
  const auto counted = [](double count, string_view noun) {
    return count == 0 ? "" : concat({count_text(count), " ", noun, count < 1.5 ? "" : "s"});
  };
  const std::string failed = counted(found.failed_requests, "failure");
  const std::string slow = counted(found.slow_requests, "slow request");
  if (failed.empty() && slow.empty()) return "no request has failed of it";
  return concat({failed, failed.empty() || slow.empty() ? "" : " and ", slow, " of ", root,
                 found.failed_requests + found.slow_requests < 1.5 ? " follows" : " follow",
                 " from it"});
}

suspect suspect_of(string_view name, const dossier& service, duration first_start) {
  origin_list origins = service.unusual.empty() ? service.all() : service.unusual;
  const auto start_of = [](const noted_origin& each) { return each.start; };
  const duration since = start_of(std::ranges::min(origins, {}, start_of));
  const auto path =
      most_common(origins, [](const noted_origin& each) { return each.place->path; }).first;
  suspect out{.service = std::string(name),
              .node = common_text(origins, &origin_place::node),
              .version = common_text(origins, &origin_place::version),
              .is_cause = !service.unusual.empty(),
              .path = {path.begin(), path.end()},
              .since = std::chrono::system_clock::time_point(since)};
  const std::string verb = verb_of(origins, out.is_cause && since <= first_start);
  // What came before the cause does not follow from it.
  std::ranges::copy_if(service.followers, std::back_inserter(origins),
                       [&](const noted_origin& each) { return each.end >= since; });
  for (const noted_origin& each : origins) {
    if (each.effect == consequence::failed_request) out.failed_requests += each.weight;
    if (each.effect == consequence::slow_request) out.slow_requests += each.weight;
  }
  out.evidence = concat({name, out.node.empty() ? "" : " on ", out.node,
                         out.version.empty() ? " " : ", version ", out.version,
                         out.version.empty() ? "" : ", ", verb, "; ", effects_of(out, origins)});
  return out;
}

std::vector<suspect> rank(const dossiers& services) {
  duration first_start = duration::max();
  for (const auto& [name, service] : services) {
    for (const noted_origin& each : service.unusual)
      first_start = std::min(first_start, each.start);
  }
  std::vector<suspect> out;
  for (const auto& [name, service] : services) {
    if (!service.all().empty() || !service.unusual.empty())
      out.push_back(suspect_of(name, service, first_start));
  }
  // Every system has slow requests, so without a cause only failures are suspicious.
  std::erase_if(out,
                [](const suspect& each) { return !each.is_cause && each.failed_requests == 0; });
  std::ranges::stable_sort(out, std::greater{}, [](const suspect& each) {
    return std::pair(each.is_cause,
                     each.failed_requests + (each.is_cause ? each.slow_requests / 4 : 0));
  });
  out.resize(std::min(out.size(), max_suspects));
  return out;
}

struct evidence {
  void add(const trace_tree& tree, const usual_times& usual) {
    const std::size_t number = weights.size();
    weights.push_back(tree.weight);
    for (const tree_span& each : tree.spans) {
      dossier& service = services[each.service];
      if (std::exchange(service.last_trace, number) != number) service.requests.add(tree.weight);
    }
    for (const origin& found : origins_of(tree, usual))
      services[found.where().service].add(notes.add(found, number));
  }

  origin_notes notes;
  dossiers services;
  std::vector<double> weights;  // of the traces
};

}  // namespace

root_cause find_root_cause(const trace_sequence& traces) {
  const usual_times usual(traces);
  evidence found;
  traces.for_each([&](const trace_tree& tree) { found.add(tree, usual); });
  if (found.weights.empty()) return {"The cause is not known: there are no traces of this time."};
  dossiers& services = found.services;
  const timeline time(found.weights);
  for (auto& [name, service] : services) find_unusual(service.own, service, time);
  explain_passive_symptoms(services, time);
  root_cause out{
      .summary =
          "No cause stands out: no traced request has failed, and no service has become slower.",
      .suspects = rank(services),
      .traces = found.weights.size()};
  if (out.is_known()) {
    out.summary = out.suspects.front().evidence;
  } else if (!out.suspects.empty() && !services.at(out.suspects.front().service).unseen.empty()) {
    out.summary = concat({"The cause is not known: ", out.suspects.front().evidence});
  } else if (!out.suspects.empty()) {
    out.summary = concat({"No cause stands out: failures are few and steady. Most begin at ",
                          out.suspects.front().service, "."});
  }
  return out;
}

root_cause find_root_cause(const trace_tree& trace, const trace_sequence& all) {
  trace_tree alone = trace;
  alone.weight = 1;
  evidence found;
  found.add(alone, usual_times(all));
  dossiers& services = found.services;
  for (auto& [name, service] : services) {
    service.unusual = service.all();
    std::erase_if(service.unusual,
                  [](const noted_origin& each) { return each.kind == symptom::unseen; });
  }
  root_cause out{
      .summary = "This request has not failed, and nothing in it is known to be slower than usual.",
      .suspects = rank(services),
      .traces = 1};
  if (!out.suspects.empty())
    out.summary =
        concat({out.is_known() ? "" : "The cause is not known: ", out.suspects.front().evidence});
  return out;
}

}  // namespace troupe::tracing
