#include "actors/modules/learning/patterns.hpp"

#include <arpa/inet.h>
#include <fmt/core.h>
#include <troupe/tables/saved_text.hpp>

#include <algorithm>
#include <cctype>
#include <cmath>
#include <set>
#include <tuple>

#include "actors/modules/learning/knowledge.hpp"

namespace troupe::learning {
namespace {

// Three recent findings are enough for one host, port or file, and ten for a whole rule.
constexpr double min_narrow_support = 2.5;
constexpr double min_rule_support = 9.5;
constexpr double min_agreement = 0.85;
constexpr std::int64_t max_support_of_repeats = 3;
constexpr std::size_t max_pattern_examples = 5;

struct pattern_key {
  std::string_view origin;
  std::string_view name;   // a rule; in detection a kind of threat, if there is a field
  std::string_view field;  // source, target, port, file, or empty
  std::string value;

  // NOLINTNEXTLINE(modernize-use-nullptr): a false alarm of clang-tidy 14
  friend std::strong_ordering operator<=>(const pattern_key&, const pattern_key&) = default;
};

struct pattern_member {
  const judged_finding* record = nullptr;
  int balance = 0;    // people who accept it, less those who reject it
  double weight = 0;  // of its latest judgement, after fading
  bool is_covered = false;
};
using pattern_members = std::vector<pattern_member*>;

pattern_member member_for(const judged_finding& record, unix_seconds now) {
  pattern_member member{.record = &record};
  for (const judgement& each : record.judgements) {
    if (each.value == verdict::duplicate) continue;
    member.balance += each.value == verdict::right ? 1 : -1;
    const auto days = static_cast<double>(day_of(now) - day_of(std::min(each.time, now)));
    member.weight = std::max(member.weight, std::exp2(-days / half_life_days));
  }
  return member;
}

std::vector<pattern_key> pattern_keys_of(const finding& item) {
  // An incident has several detectors, so only a silence of its kind ends it. That of beacons covers
  // malware as well.
  std::string_view name = item.origin == "detection" ? item.category : item.rule;
  if (item.origin == "detection" && name == "malware") name = "beacon";
  std::vector<pattern_key> keys{{item.origin, item.rule, "", ""}};
  const auto add = [&](std::string_view field, std::string_view value) {
    if (!value.empty()) keys.push_back({item.origin, name, field, std::string(value)});
  };
  add("source", item.source);
  add("target", item.target);
  add("file", file_of(item.location));
  if (item.port != 0) add("port", std::to_string(item.port));
  return keys;
}

// A silence may cover critical findings only if two people have rejected some, and nobody accepted one.
bool may_be_silenced(const pattern_members& members) {
  std::set<std::string_view> people;
  bool has_critical = false;
  for (const pattern_member* member : members) {
    if (member->record->item.level != severity::critical) continue;
    has_critical = true;
    for (const judgement& each : member->record->judgements) {
      if (each.value == verdict::right) return false;
      if (each.value != verdict::duplicate) people.insert(each.person);
    }
  }
  return !has_critical || people.size() >= 2;
}

struct pattern_draft {
  const pattern_key* key = nullptr;
  pattern_members* members = nullptr;
  bool is_accepted = false;
  std::int64_t agreeing = 0;

  [[nodiscard]] bool agrees(const pattern_member* member) const {
    return is_accepted ? member->balance > 0 : member->balance < 0;
  }
};

std::optional<pattern_draft> draft_for(const pattern_key& key, pattern_members& members) {
  // The same false alert on each day is a single finding, which speaks for its host alone.
  const bool counts_repeats = key.field == "source" || key.field == "target";
  precision support;
  for (const pattern_member* member : members) {
    const std::int64_t count =
        counts_repeats ? std::min(member->record->item.count, max_support_of_repeats) : 1;
    if (member->balance > 0) support.accepted += member->weight * static_cast<double>(count);
    if (member->balance < 0) support.rejected += member->weight * static_cast<double>(count);
  }
  const double needed = std::max(key.field.empty() ? min_rule_support : min_narrow_support,
                                 min_agreement * support.weight());
  pattern_draft draft{.key = &key, .members = &members, .is_accepted = support.accepted >= needed};
  if (!draft.is_accepted && (support.rejected < needed || !may_be_silenced(members))) return {};
  draft.agreeing = std::ranges::count_if(members, [&](auto* each) { return draft.agrees(each); });
  return draft;
}

// An offer is pasted into a configuration, so imported text enters it only in these forms.
bool is_plain_name(std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '_' || c == '-' || c == '.';
  });
}

bool names_host(const pattern_key& key) {
  in6_addr bytes{};
  return key.field != "file" && (::inet_pton(AF_INET, key.value.c_str(), &bytes) == 1 ||
                                 ::inet_pton(AF_INET6, key.value.c_str(), &bytes) == 1);
}

void offer_to_detection(const pattern_key& key, pattern& found) {
  const bool is_kind = tables::is_among(key.name, "flood scan brute_force beacon tunnel anomaly");
  const bool is_valid = key.field.empty() ? is_plain_name(key.name)
                                          : is_kind && (key.field == "port" || names_host(key));
  if (is_valid && !found.is_accepted) {
    found.offer = found.conditions;
    found.advice = "Add it to detection.silences, or pass it to `troupe detect --silence`.";
  } else if (is_kind && names_host(key)) {
    std::string name = key.value;
    std::ranges::replace_if(name, [](char c) { return c == '.' || c == ':'; }, '_');
    found.offer = fmt::format(
        "- {{name: known_{0}_{1}_{2}, kind: {0}, severity: high, sure: false, when: '{1} == {3}'}}",
        key.name, key.field, name, key.value);
    found.advice =
        "Add it below `rules:` in the file of detection.rules. The suspicion of one other engine "
        "is "
        "then enough for this host.";
  }
}

void offer_to_suricata(const pattern_key& key, pattern& found) {
  const std::size_t colon = key.name.find(':');
  const std::string_view generator = key.name.substr(0, colon);
  const std::string_view signature = key.name.substr(colon + 1);
  // The number 0 would stand for all signatures.
  const auto is_number = [](std::string_view text) {
    return !text.empty() && text[0] != '0' && std::ranges::all_of(text, tables::is_digit);
  };
  if (colon == std::string_view::npos || !is_number(generator) || !is_number(signature)) return;
  if (found.is_accepted || !(key.field.empty() || names_host(key))) return;
  found.offer = fmt::format("suppress gen_id {}, sig_id {}", generator, signature);
  if (!key.field.empty())
    found.offer +=
        fmt::format(", track by_{}, ip {}", key.field == "source" ? "src" : "dst", key.value);
  found.advice = "Add it to Suricata's threshold.config.";
}

pattern offer_for(const pattern_key& key, bool is_accepted) {
  pattern found{.is_accepted = is_accepted, .origin = std::string(key.origin)};
  const char* const label = key.field.empty() ? "detector" : "kind";
  found.conditions = fmt::format("{}={}", key.origin == "detection" ? label : "rule", key.name);
  if (!key.field.empty()) found.conditions += fmt::format(" {}={}", key.field, key.value);
  found.advice = is_accepted ? "These are reliable: look for a cause that they share."
                             : "Exclude these in the tool that reports them.";
  if (key.origin == "detection") offer_to_detection(key, found);
  if (key.origin == "suricata") offer_to_suricata(key, found);
  return found;
}

void cover_members(const pattern_draft& draft, pattern& found) {
  std::ranges::stable_sort(*draft.members, std::greater(), &pattern_member::balance);
  for (pattern_member* member : *draft.members) {
    member->is_covered |= draft.agrees(member);
    ++found.findings;
    found.occurrences += member->record->item.count;
    if (member->balance > 0) ++found.accepted;
    if (member->balance < 0) ++found.rejected;
    if (found.examples.size() < max_pattern_examples) found.examples.push_back(member->record->id);
  }
}

}  // namespace

std::vector<pattern> find_patterns(std::span<const judged_finding> records, unix_seconds now) {
  std::vector<pattern_member> all;
  all.reserve(records.size());
  for (const judged_finding& record : records) all.push_back(member_for(record, now));
  std::ranges::sort(all, {}, [](const auto& each) { return std::string_view(each.record->id); });
  std::map<pattern_key, pattern_members> index;
  for (pattern_member& member : all)
    for (pattern_key& key : pattern_keys_of(member.record->item))
      index[std::move(key)].push_back(&member);

  std::vector<pattern_draft> drafts;
  for (auto& [key, members] : index)
    if (const auto draft = draft_for(key, members)) drafts.push_back(*draft);
  // Of two patterns that explain as much, the narrower hides less in the future.
  std::ranges::stable_sort(drafts, {}, [](const pattern_draft& draft) {
    const std::string_view field = draft.key->field;
    return std::tuple(-draft.agreeing, draft.members->size(), field.empty(), field == "port");
  });

  std::vector<pattern> patterns;
  for (const pattern_draft& draft : drafts) {
    const std::int64_t unexplained = std::ranges::count_if(
        *draft.members, [&](auto* each) { return draft.agrees(each) && !each->is_covered; });
    if (2 * unexplained <= draft.agreeing) continue;
    cover_members(draft, patterns.emplace_back(offer_for(*draft.key, draft.is_accepted)));
    if (patterns.size() == max_patterns) break;
  }
  return patterns;
}

}  // namespace troupe::learning
