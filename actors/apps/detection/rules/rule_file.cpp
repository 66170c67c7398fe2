#include "actors/apps/detection/rules/rule_file.hpp"

#include <yaml-cpp/depthguard.h>
#include <yaml-cpp/yaml.h>
#include <troupe/support/clean_text.hpp>
#include <troupe/support/mix.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <algorithm>
#include <filesystem>
#include <set>
#include <utility>

namespace troupe::detection {

/// Has shipped.yaml. CMakeLists.txt generates it.
std::map<std::string_view, std::string_view> shipped_rule_files();

namespace {

constexpr std::size_t max_rule_file_bytes = std::size_t{2} << 20U;
constexpr std::size_t max_rule_conditions = 20'000;
constexpr std::size_t max_rule_text_bytes = 4'096;
constexpr std::size_t max_rule_warnings = 100;
constexpr int max_rule_depth = 16;

void require_yaml(bool holds, const YAML::Node& position, std::string_view reason) {
  if (!holds) throw YAML::Exception(position.Mark(), std::string(reason));
}

std::string yaml_text(const YAML::Node& value) {
  require_yaml(
      value.IsScalar() && !value.Scalar().empty() && value.Scalar().size() <= max_rule_text_bytes,
      value, "expected a text of 1 to 4,096 bytes");
  return value.Scalar();
}

/// A single value counts as a list of one.
std::vector<YAML::Node> yaml_items(const YAML::Node& value) {
  if (!value || value.IsNull()) return {};
  if (!value.IsSequence()) return {value};
  return {value.begin(), value.end()};
}

void check_yaml_keys(const YAML::Node& map, std::string_view known, std::string_view hint = {}) {
  require_yaml(map.IsMap(), map, concat({"expected the keys: ", known}));
  std::set<std::string> seen;
  for (const auto& entry : map) {
    const std::string key = yaml_text(entry.first);
    require_yaml(tables::is_among(key, known) && key.find(' ') == std::string::npos, entry.first,
                 concat({tables::quoted_cell(key), " is none of the keys: ", known, hint}));
    require_yaml(seen.insert(key).second, entry.first, concat({"`", key, "` occurs twice"}));
  }
}

template <class Enum>
Enum yaml_choice(const YAML::Node& value, std::span<const std::string_view> names, Enum fallback) {
  if (!value) return fallback;
  const auto chosen = find_named<Enum>(names, tables::lower_case(yaml_text(value)));
  require_yaml(chosen.has_value(), value, concat({"expected one of: ", join(names, ", ")}));
  return chosen.value_or(fallback);
}

bool true_by_default(const YAML::Node& value) {
  bool flag = true;
  if (value)
    require_yaml(YAML::convert<bool>::decode(value, flag), value, "expected true or false");
  return flag;
}

std::size_t line_of(const YAML::Mark& position) {
  return static_cast<std::size_t>(std::max(position.line, 0)) + 1;
}

// Editors and web pages leave these, and the parser does not name them.
std::string_view syntax_hint(std::string_view text) {
  if (text.find("\n\t") != text.npos) return "; indent with spaces, not with tabs";
  if (text.find("\xc2\xa0") != text.npos) return "; replace the no-break spaces by plain ones";
  if (text.starts_with("```")) return "; remove the code fence of Markdown";
  return {};
}

class rule_reader {
 public:
  explicit rule_reader(std::string_view prefix) : prefix_(prefix) {}

  /// A rule replaces one of its name from an earlier text.
  void read(std::string_view text) try {
    for (const std::uint8_t byte : as_bytes(text))
      out_.fingerprint = mix(out_.fingerprint, byte + 1U);
    const YAML::Node root = only_document(text);
    check_yaml_keys(root, "version shipped disable lists rules");
    require_yaml(!root["version"] || yaml_text(root["version"]) == "1", root,
                 "this release reads rules of version 1");
    if (root["lists"]) read_lists(root["lists"]);
    if (!true_by_default(root["shipped"])) out_.rules.clear();
    std::set<std::string> names;
    for (const YAML::Node& item : yaml_items(root["rules"])) {
      flow_rule rule = read_rule(item);
      require_yaml(names.insert(rule.reason.detector).second, item,
                   "an earlier rule has this name");
      remove(rule.reason.detector);
      out_.rules.push_back(std::move(rule));
    }
    for (const YAML::Node& name : yaml_items(root["disable"]))
      require_yaml(remove(yaml_text(name)), name, "no rule has this name");
  } catch (const YAML::DeepRecursion& defect) {
    throw YAML::Exception(defect.mark,
                          concat({"the YAML has more than ", std::to_string(defect.depth() - 1),
                                  " levels; conditions may have at most 16"}));
  } catch (const YAML::ParserException& defect) {
    throw YAML::Exception(defect.mark, concat({defect.msg, syntax_hint(text)}));
  } catch (const bad_operand& defect) {
    if (defect.line == 0) throw YAML::Exception(position_, defect.what());
    YAML::Mark entry;
    entry.line = static_cast<int>(defect.line) - 1;
    throw YAML::Exception(entry, concat({defect.what(), "; line ",
                                         std::to_string(line_of(position_)), " uses this list"}));
  } catch (const std::invalid_argument& defect) {
    throw YAML::Exception(position_, defect.what());
  }

  rule_set_ptr take() { return std::make_shared<const rule_set>(std::move(out_)); }

 private:
  // YAML::Load ignores all behind the first document, and LoadAll does not end on some texts.
  static YAML::Node only_document(std::string_view text) {
    const YAML::Node root = YAML::Load(std::string(text));
    bool has_ended = false;
    for (YAML::Mark position; !text.empty(); ++position.line) {
      const std::string_view line = tables::take_line(text);
      if (line.starts_with("---") || line.starts_with("...")) {
        has_ended = position.line > root.Mark().line;
      } else if (has_ended && !trimmed(line).empty() && !trimmed(line).starts_with('#')) {
        throw YAML::Exception(position, "a second document begins; put all rules into one list");
      }
    }
    return root;
  }

  void warn(std::size_t line, std::string_view text) {
    if (++warnings_ <= max_rule_warnings)
      out_.warnings.push_back(
          concat({prefix_, "line ", std::to_string(line), ": rule ", rule_name_, ": ", text}));
    if (warnings_ == max_rule_warnings + 1)
      out_.warnings.push_back(concat({prefix_, "there are more warnings than these 100"}));
  }

  bool remove(const std::string& name) {
    return std::erase_if(out_.rules,
                         [&](const auto& rule) { return rule.reason.detector == name; }) > 0;
  }

  void read_lists(const YAML::Node& lists) {
    require_yaml(lists.IsMap() || lists.IsNull(), lists,
                 "expected lines such as `office: [10.0.0.0/8]`");
    for (const auto& entry : lists) {
      position_ = entry.first.Mark();
      const std::string name = yaml_text(entry.first);
      parser_.add_list(name);
      for (const YAML::Node& item : yaml_items(entry.second)) {
        position_ = item.Mark();
        parser_.add_to_list(name, yaml_text(item), line_of(position_));
      }
    }
  }

  flow_rule read_rule(const YAML::Node& item) {
    check_yaml_keys(item, "name kind severity sure summary when");
    require_yaml(item["name"] && item["when"], item, "a rule needs `name` and `when`");
    const std::string name = yaml_text(item["name"]);
    require_yaml(name.size() <= 64 && tables::lower_case(name).find_first_not_of(
                                          "abcdefghijklmnopqrstuvwxyz0123456789_-.") == name.npos,
                 item["name"], "a name has up to 64 letters, digits, '_', '-' and '.'");
    evidence reason{.engine = engine_kind::rules,
                    .kind = yaml_choice(item["kind"], threat_names, threat::anomaly),
                    .level = yaml_choice(item["severity"], severity_names, severity::medium),
                    .is_sure = true_by_default(item["sure"]),
                    .detector = name};
    reason.summary = item["summary"] ? yaml_text(item["summary"]) : "the rule matches";
    rule_name_ = name;
    const std::size_t earlier_warnings = warnings_;
    condition test = read_group(item["when"], truth::no, 0);
    const flow_bounds bounds = std::exchange(test.bounds, {}).if_yes;
    if (bounds.is_impossible && warnings_ == earlier_warnings)
      warn(line_of(item.Mark()),
           concat({"it cannot fire: no ", bounds.conflict,
                   " meets all that it asks for; use `any` or `in` for alternatives"}));
    return {std::move(reason), std::move(test)};
  }

  condition read_group(const YAML::Node& items, truth decisive, int depth) {
    std::vector<condition> parts;
    for (const YAML::Node& item : yaml_items(items)) parts.push_back(read_condition(item, depth));
    require_yaml(!parts.empty(), items, "a condition is missing");
    return combined(std::move(parts), decisive);
  }

  condition read_condition(const YAML::Node& item, int depth) {
    position_ = item.Mark();
    require_yaml(++conditions_ <= max_rule_conditions && depth <= max_rule_depth, item,
                 "rules have at most 20,000 conditions, in at most 16 levels");
    if (!item.IsMap()) return read_text(item);
    check_yaml_keys(item, "all any none",
                    "; write a condition as `target_port == 23`, in quotes if it contains a colon");
    require_yaml(item.size() == 1, item, "give each of all, any and none a dash of its own");
    if (item["all"]) return read_group(item["all"], truth::no, depth + 1);
    if (item["any"]) return read_group(item["any"], truth::yes, depth + 1);
    return negated(read_group(item["none"], truth::yes, depth + 1));
  }

  condition read_text(const YAML::Node& item) {
    condition test = parser_.parse(yaml_text(item));
    for (const condition_doubt& doubt : parser_.take_doubts())
      warn(doubt.line == 0 ? line_of(position_) : doubt.line, doubt.text);
    return test;
  }

  std::string_view prefix_;
  rule_set out_;
  condition_parser parser_;
  YAML::Mark position_;  // of what `parser_` reads
  std::string rule_name_;
  std::size_t conditions_ = 0;
  std::size_t warnings_ = 0;
};

// A file that cannot be reached has a stamp of its own, and loading it then reports the reason.
std::pair<std::filesystem::file_time_type, std::uintmax_t> rule_file_stamp(
    const std::string& path) {
  if (path.empty()) return {};
  std::error_code unreachable;
  return {std::filesystem::last_write_time(path, unreachable),
          std::filesystem::file_size(path, unreachable)};
}

}  // namespace

result<rule_set_ptr> parse_rules(std::string_view text, std::string_view prefix) {
  try {
    rule_reader reader(prefix);
    reader.read(shipped_rule_files().at("shipped.yaml"));
    reader.read(text);
    return reader.take();
  } catch (const YAML::Exception& defect) {
    const std::string line = std::to_string(line_of(defect.mark));
    return error{errc::bad_config, concat({prefix, "line ", line, ": ", clean_text(defect.msg)})};
  }
}

result<rule_set_ptr> load_rules(const std::string& path) {
  if (path.empty()) return parse_rules("rules: []");
  const auto text = tables::read_text_file(path, max_rule_file_bytes, "a file of rules");
  if (!text) return error{errc::bad_config, text.error().text};
  return parse_rules(*text, concat({path, ": "}));
}

result<engine> rules_engine(const std::string& path,
                            const std::function<void(const error&)>& on_reload,
                            const std::function<void(std::string_view)>& on_warning) {
  auto stamp = rule_file_stamp(path);
  const result<rule_set_ptr> first = load_rules(path);
  if (!first) return first.error();
  std::ranges::for_each((*first)->warnings, on_warning);
  const auto report = [=](const result<rule_set_ptr>& next) {
    if (on_reload) on_reload(next ? error{} : next.error());
    if (next) std::ranges::for_each((*next)->warnings, on_warning);
  };
  auto evaluate = [=, rules = *first](const batch_ptr& batch) mutable -> result<findings> {
    if (const auto latest = rule_file_stamp(path); std::exchange(stamp, latest) != latest) {
      const result<rule_set_ptr> next = load_rules(path);
      if (next) rules = *next;
      report(next);
    }
    return rules->evaluate(*batch);
  };
  return engine{"rules", std::move(evaluate)};
}

}  // namespace troupe::detection
