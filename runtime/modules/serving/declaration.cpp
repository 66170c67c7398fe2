#include "runtime/modules/serving/declaration.hpp"

#include <troupe/rollouts.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/setting_text.hpp>

#include <nlohmann/json.hpp>

#include <filesystem>
#include <sstream>
#include <stdexcept>

#include "messages/versions.hpp"

namespace troupe::serving {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t max_services = 256;

void require_field(bool condition, std::string_view advice) {
  if (!condition) throw std::invalid_argument(std::string(advice));
}

std::vector<std::string> parts_of(const std::string& text, char separator) {
  std::vector<std::string> out;
  std::istringstream stream(text);
  for (std::string part; std::getline(stream, part, separator);) out.emplace_back(trimmed(part));
  return out;
}

std::string absolute_path(const std::string& path) {
  require_field(!path.empty(), "it needs a path");
  return std::filesystem::absolute(path).string();
}

bool truth_in(const std::string& text) {
  require_field(text == "true" || text == "false", "it is true or false");
  return text == "true";
}

// "pixels FP32 -1x28x28, mask BOOL -1"
std::vector<tensor_description> tensors_in(const std::string& text) {
  constexpr const char* advice =
      "write NAME DATATYPE SHAPE for each tensor, as in [rows FP32 -1x4]";
  std::vector<tensor_description> out;
  for (const std::string& entry : parts_of(text, ',')) {
    const std::vector<std::string> words = parts_of(entry, ' ');
    require_field(words.size() == 3 && (element_bytes(words[1]) > 0 || words[1] == "BYTES"),
                  advice);
    tensor_description& added = out.emplace_back(tensor_description{words[0], words[1]});
    for (const std::string& size : parts_of(words[2], 'x')) {
      added.shape.push_back(parse_number<std::int64_t>(size).value_or(-2));
      require_field(added.shape.back() >= -1, advice);
    }
  }
  return out;
}

void set_code(declaration& entry, const std::string& text) {
  const std::size_t colon = text.rfind(':');
  require_field(
      colon != 0 && colon < text.size() - 1 && !text.empty(),
      "name the class or the function too, as in model.py:Scorer or package.module:score");
  entry.code = text.substr(0, colon);
  entry.symbol = text.substr(colon + 1);
  if (entry.is_code_a_file()) entry.code = absolute_path(entry.code);
}

void set_access(declaration& entry, const std::string& text) {
  using enum http_access;
  for (const http_access access : {anybody, local, viewer, operator_, admin}) {
    entry.model.access = access;
    if (to_string(access) == text) return;
  }
  require_field(false, "it is one of anybody, local, viewer, operator, admin");
}

void set_version(declaration& entry, const std::string& text) {
  require_field(is_version_name(text), plain_name_rule);
  entry.options.version = text;
}

void set_warm_up(declaration& entry, const std::string& text) {
  require_field(nlohmann::json::accept(text), "it is a request in JSON, written as one text");
  entry.options.warm_up = warm_up_by<payload>({{payload::form::json, text}});
}

void set_shadow(declaration& entry, const std::string& text) {
  if (truth_in(text)) entry.options.shadow = safe_to_shadow<payload, payload>();
}

void set_trees(declaration& entry, const std::string& text) {
  require_field(text == "all" || text == "best", "it is all or best");
  entry.trees = text;
}

void set_remote(declaration& entry, const std::string& text) {
  if (truth_in(text)) entry.model.platform = "remote";
}

void set_field(declaration& entry, const std::string& field, const std::string& value) {
  using text = const std::string&;
  static const std::map<std::string, void (*)(declaration&, text)> setters{
      {"code", set_code},
      {"model", [](declaration& into, text path) { into.data = absolute_path(path); }},
      {"python", [](declaration& into, text program) { into.python = program; }},
      {"inputs", [](declaration& into, text list) { into.model.inputs = tensors_in(list); }},
      {"outputs", [](declaration& into, text list) { into.model.outputs = tensors_in(list); }},
      {"access", set_access},
      {"version", set_version},
      {"warm_up", set_warm_up},
      {"shadow", set_shadow},
      {"trees", set_trees},
      {"remote", set_remote}};
  if (const auto found = setters.find(field); found != setters.end())
    return found->second(entry, value);
  constexpr std::string_view prefix = "argument.";
  require_field(field.starts_with(prefix),
                concat({"there is no such field, but argument.KEY, ",
                        join(setters, ", ", [](const auto& setter) { return setter.first; }),
                        ". Options such as workers stand in the section `services`"}));
  const std::string key = field.substr(prefix.size());
  require_field(key != "model", "use the field `model`, which the registry can replace");
  require_field(!key.empty() && key.find('=') == std::string::npos, "write argument.KEY");
  entry.arguments[key] = value;
}

void choose_platform(declaration& entry) {
  const bool has_code = !entry.code.empty();
  require_field(
      (entry.model.platform == "remote") != (has_code || !entry.data.empty()),
      "it needs `code` in Python, a `model` of LightGBM or XGBoost, or else `remote: true`");
  require_field(has_code || (entry.arguments.empty() && entry.python.empty()),
                "`python` and arguments need `code`");
  require_field(!has_code || entry.trees.empty(), "`trees` is for a model without `code`");
  if (entry.model.platform.empty()) entry.model.platform = has_code ? "python" : "trees";
}

// The runtime applies the section `services` later, but the route and the trials need these two as well.
void set_defaults(declaration& entry, const options& settings) {
  service_options& own = entry.options;
  own.deadline = 10s;
  // Callers choose the content and the deadline, so one of them could open it for all.
  own.breaker.enabled = false;
  if (entry.model.platform == "python") {
    if (entry.python.empty()) entry.python = settings.of<serving_settings>().python;
    own.isolated = true;
    own.concurrent = 16;
    own.start_time = 60s;
    own.isolation.spares = 0;  // Each would hold a model in its memory.
  } else {
    own.blocking = true;  // A request may have a million cells.
    own.shadow = safe_to_shadow<payload, payload>();
  }
  for (const service_setting& setting : settings.services) {
    if (setting.service != entry.model.name) continue;
    const std::optional<duration> time = parse_duration(setting.value);
    if (setting.key == "deadline") own.deadline = time.value_or(own.deadline);
    if (setting.key == "start_time") own.start_time = time.value_or(own.start_time);
    if (setting.key == "fallback.service" && !setting.value.empty())
      own.fallback.service = setting.value;
  }
  entry.model.deadline = own.deadline;
}

bool is_service_name(const std::string& name) {
  return is_plain_file_name(name) && name.find('+') == std::string::npos;
}

}  // namespace

std::vector<declaration> declarations_in(const options& settings) {
  std::map<std::string, declaration> by_name;
  std::string current_key;
  try {
    for (const auto& [key, value] : settings.of<serving_settings>().services) {
      current_key = key;
      const std::size_t dot = key.find('.');
      const std::string name = key.substr(0, dot);
      require_field(dot != std::string::npos, "it needs fields, such as `code: model.py:Scorer`");
      require_field(is_service_name(name),
                    "a name has 1 to 64 letters, digits, - and _, with a letter or a digit first");
      by_name[name].model.name = name;
      require_field(by_name.size() <= max_services, "a node serves 256 models at most");
      set_field(by_name[name], key.substr(dot + 1), value);
    }
    std::vector<declaration> out;
    for (auto& [name, entry] : by_name) {
      current_key = name;
      choose_platform(entry);
      set_defaults(entry, settings);
      out.push_back(std::move(entry));
    }
    return out;
  } catch (const std::invalid_argument& defect) {
    throw std::runtime_error(
        concat({"serving.services: ", in_quotes(current_key), ": ", defect.what()}));
  }
}

}  // namespace troupe::serving
