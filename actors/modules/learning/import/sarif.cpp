#include "actors/modules/learning/import/sarif.hpp"

#include <fmt/core.h>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <charconv>
#include <set>

namespace troupe::learning {
namespace {

std::int64_t sarif_index(const json_record& value) { return value.integer(-1, INT32_MAX, -1); }

// Fills in {0}, and undoes the escapes of braces and brackets.
std::string sarif_text(std::string_view form, const json_record& arguments) {
  std::string text;
  while (!form.empty() && text.size() < max_text_bytes) {
    std::int64_t index = -1;
    const char* end = std::from_chars(form.begin() + 1, form.end(), index).ptr;
    if (form[0] == '{' && end != form.end() && *end == '}' && arguments.item(index)) {
      text += arguments.item(index).text();
      form = std::string_view(end + 1, form.end());
      continue;
    }
    if (tables::is_among(form.substr(0, 2), R"({{ }} \[ \])")) form.remove_prefix(1);
    text += form[0];
    form.remove_prefix(1);
  }
  return text;
}

bool is_sarif_problem(const json_record& entry) {
  const std::vector<json_record> suppressions = entry["suppressions"].items();
  const bool is_suppressed =
      !suppressions.empty() && std::ranges::all_of(suppressions, [](const json_record& each) {
        return each["status"].text("accepted") == "accepted";
      });
  return !is_suppressed && entry["baselineState"].text() != "absent" &&
         !tables::is_among(entry["kind"].text(), "pass notApplicable informational");
}

// The standard asks for a text, but some tools wrap it in an object.
std::string sarif_fingerprint_part(const json_record& part) {
  if (part.names().empty()) return part.text();
  return part["value"]
             ? part["value"].text()
             : join(part.items(), ":", [](const json_record& each) { return each.text(); });
}

// Some tools give all results a placeholder such as "requires login", which counts as none.
std::string sarif_fingerprint(const json_record& entry) {
  std::string stated = join((entry["fingerprints"] | entry["partialFingerprints"]).items(), ",",
                            sarif_fingerprint_part);
  if (stated.find(' ') != std::string::npos) stated.clear();
  return stated;
}

std::string sarif_key(std::string_view stated, const finding& item) {
  return concat({stated, " ", item.rule, " ", file_of(item.location)});
}

std::string sarif_position(const finding& item) {
  return concat({item.location, " ", item.summary});
}

// Makes a result of `troupe assess` a repeat of the finding that the command keeps itself.
void adopt_own_result(const json_record& properties, finding& item) {
  item.origin = "assessment";
  if (!properties["group"]) return;
  item.category = concat({"CWE-", properties["cwe"].text()});
  item.target = properties["server"].text();
  item.port = properties["server_port"].port();
  item.location = properties["group"].text();
  item.identity = properties["field"].text();
  item.summary = concat({properties["title"].text(), " (", item.identity, ")"});
}

void report_failed_run(const json_record& run, const record_visitor& visit) {
  for (const json_record& each : run["invocations"].items()) {
    if (each["executionSuccessful"].text() != "false") continue;
    visit("", []() -> std::optional<finding> {
      throw record_error(
          R"("executionSuccessful" is false, so results may be missing; see the log of the tool)");
    });
  }
}

class sarif_run {
 public:
  explicit sarif_run(const json_record& run)
      : run_(run), driver_(run["tool"]["driver"]), invocation_(run["invocations"].item(0)) {
    std::vector<json_record> components = run["tool"]["extensions"].items();
    components.push_back(driver_);
    for (const json_record& component : components)
      for (const json_record& rule : component["rules"].items()) rules_[rule["id"].text()] = rule;
    for (const json_record& each : invocation_["ruleConfigurationOverrides"].items())
      levels_[rule_at(each["descriptor"], {})["id"].text()] = each["configuration"]["level"];
    find_shared_fingerprints();
  }

  [[nodiscard]] std::optional<finding> read(const json_record& entry) const {
    if (!is_sarif_problem(entry)) return std::nullopt;
    finding item = describe(entry);
    const std::string stated = sarif_fingerprint(entry);
    const bool is_usable = !stated.empty() && !shared_.contains(sarif_key(stated, item));
    item.identity = is_usable ? stated : sarif_position(item);
    item.is_of_undated_scan = item.last_seen == 0;
    if (item.origin == "troupe") adopt_own_result(entry["properties"], item);
    return item;
  }

 private:
  [[nodiscard]] finding describe(const json_record& entry) const {
    const json_record rule = rule_at(entry["rule"], entry);
    const json_record message = entry["message"];
    const std::string id = message["id"].text();
    const json_record form = message["text"] | rule["messageStrings"][id]["text"] |
                             driver_["globalMessageStrings"][id]["text"] | message["markdown"] |
                             rule["shortDescription"]["text"];
    const json_record properties = rule["properties"];
    if (!message && !entry["ruleId"] && !rule)
      throw record_error("it has neither rule nor message");
    return {.origin = driver_["name"].text("sarif"),
            .rule = (entry["ruleId"] | entry["rule"]["id"] | rule["id"] | driver_["name"]).text(),
            .category = (properties["tags"].item(0) | driver_["name"]).text(),
            .level = level_of(entry, rule),
            .confidence = properties["precision"].graded_confidence(),
            .summary = sarif_text(form.text(), message["arguments"]),
            .location = location_of(entry["locations"].item(0)),
            .help = (rule["helpUri"] | rule["help"]["text"] | driver_["informationUri"]).text(),
            .first_seen = entry["provenance"]["firstDetectionTimeUtc"].time(),
            .last_seen = (entry["provenance"]["lastDetectionTimeUtc"] | invocation_["endTimeUtc"] |
                          invocation_["startTimeUtc"])
                             .time(),
            .count = entry["occurrenceCount"].count()};
  }

  [[nodiscard]] json_record rule_at(const json_record& reference, const json_record& entry) const {
    const json_record extension =
        run_["tool"]["extensions"].item(sarif_index(reference["toolComponent"]["index"]));
    const json_record indexed =
        (extension | driver_)["rules"].item(sarif_index(reference["index"] | entry["ruleIndex"]));
    const std::string id = (reference["id"] | entry["ruleId"]).text();
    if (indexed["id"].text() == id) return indexed;
    // A result may append one component to the id of its rule.
    for (const std::string& name : {id, id.substr(0, id.rfind('/'))})
      if (rules_.contains(name)) return rules_.at(name);
    return indexed;
  }

  [[nodiscard]] severity level_of(const json_record& entry, const json_record& rule) const {
    // This property of GitHub's code scanning has the scale of CVSS. Some tools write a word.
    const json_record rating =
        entry["properties"]["security-severity"] | rule["properties"]["security-severity"];
    const std::string word = tables::lower_case(rating.text());
    if (tables::is_among(word, "low medium high critical")) return rating.level();
    double score = 0;
    std::from_chars(word.data(), word.data() + word.size(), score);
    if (score >= 7) return score >= 9 ? severity::critical : severity::high;
    if (score > 0) return score >= 4 ? severity::medium : severity::low;
    if (!entry["level"] && entry["kind"].text("fail") != "fail") return severity::info;
    const std::string id = rule["id"].text();
    const json_record configured = rule && levels_.contains(id) ? levels_.at(id) : json_record();
    return (entry["level"] | configured | rule["defaultConfiguration"]["level"]).level();
  }

  [[nodiscard]] std::string location_of(const json_record& location) const {
    const json_record physical = location["physicalLocation"];
    const json_record file = physical["artifactLocation"];
    const json_record logical = location["logicalLocations"].item(0);
    std::string text =
        (file["uri"] | run_["artifacts"].item(sarif_index(file["index"]))["location"]["uri"] |
         logical["fullyQualifiedName"] | logical["name"])
            .text();
    for (const char* part : {"startLine", "startColumn"})
      if (physical["region"][part]) text += concat({":", physical["region"][part].text()});
    return text;
  }

  // Some tools give equal lines of code one fingerprint. Whichever result kept it would inherit the
  // verdict on another, so none does.
  void find_shared_fingerprints() {
    std::map<std::string, std::string> positions;
    for (const json_record& entry : run_["results"].items()) {
      try {
        const std::string stated = sarif_fingerprint(entry);
        if (stated.empty() || entry["baselineState"].text() == "absent") continue;
        const finding item = describe(entry);
        const auto first =
            positions.try_emplace(sarif_key(stated, item), sarif_position(item)).first;
        if (first->second != sarif_position(item)) shared_.insert(first->first);
      } catch (const record_error&) {
        continue;  // `read` reports it with its number.
      }
    }
  }

  json_record run_;
  json_record driver_;
  json_record invocation_;
  std::map<std::string, json_record> rules_;
  std::map<std::string, json_record> levels_;  // that the invocation has set, by rule
  std::set<std::string> shared_;               // the keys that several results have
};

}  // namespace

void read_sarif(const json_record& log, const record_visitor& visit) {
  if (!log["version"].text("2.1").starts_with("2.1"))
    log["version"].reject("2.1.0; let the tool write that version of SARIF");
  int number = 0;
  for (const json_record& each : log["runs"].items()) {
    if (each["externalPropertyFileReferences"]["results"])
      throw record_error("a run has its results in other files; let the tool write a single one");
    report_failed_run(each, visit);
    const sarif_run run(each);
    for (const json_record& entry : each["results"].items())
      visit(fmt::format(", result {}", ++number), [&] { return run.read(entry); });
  }
}

}  // namespace troupe::learning
