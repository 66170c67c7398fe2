#include "runtime/modules/serving/declaration.hpp"

#include <troupe/rollouts.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/setting_text.hpp>

#include <nlohmann/json.hpp>

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <sstream>
#include <stdexcept>

#include "messages/versions.hpp"

namespace troupe::serving {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t max_services = 256;
constexpr std::size_t max_paths = 32;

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

void set_run_in(declaration& entry, const std::string& text) {
  entry.run_in = absolute_path(text);
  std::error_code unknown;
  std::filesystem::path existing = entry.run_in;
  while (existing.has_relative_path() && !std::filesystem::exists(existing, unknown))
    existing = existing.parent_path();
  require_field(std::filesystem::is_directory(existing, unknown),
                existing.string() + " is no folder; name one in which versions may run");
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

void set_concurrency(declaration& entry, const std::string& text) {
  const auto count = parse_number<std::uint32_t>(text).value_or(0);
  require_field(count >= 1 && count <= 1024, "it is a number from 1 to 1024");
  entry.concurrency = count;
  entry.handler.is_concurrent = true;
}

bool is_word_with(std::string_view text, std::string_view signs) {
  return !text.empty() && std::ranges::all_of(text, [&](char letter) {
    return std::isalnum(static_cast<unsigned char>(letter)) != 0 ||
           signs.find(letter) != std::string_view::npos;
  });
}

std::vector<std::string> lower_case_list(std::string text) {
  for (char& letter : text)
    letter = static_cast<char>(std::tolower(static_cast<unsigned char>(letter)));
  return parts_of(text, ',');
}

void set_upload_types(declaration& entry, const std::string& text) {
  entry.handler.upload_types = lower_case_list(text);
  for (const std::string& type : entry.handler.upload_types) {
    const std::vector<std::string> halves = parts_of(type, '/');
    require_field(halves.size() == 2 && is_word_with(halves[0], "-") &&
                      (halves[1] == "*" || is_word_with(halves[1], "-+._")),
                  "write media types, as in [image/*, text/csv, multipart/form-data]");
  }
}

void set_headers(declaration& entry, const std::string& text) {
  entry.handler.headers = lower_case_list(text);
  for (const std::string& name : entry.handler.headers) {
    require_field(is_word_with(name, "-_."), "write names, as in [X-Tenant, Accept-Language]");
    require_field(name != "authorization",
                  "Authorization has the tokens of the node; a handler knows their `caller`");
  }
}

// "/v1/embeddings, GET /users/{id}". The server checks the rest, and that no route exists twice.
void set_paths(declaration& entry, const std::string& text) {
  for (const std::string& route : parts_of(text, ',')) {
    const std::vector<std::string> words = parts_of(route, ' ');
    require_field((words.size() == 1 || words.size() == 2) && words.back().starts_with('/') &&
                      !words.back().starts_with("/{"),
                  "write paths with a fixed first part, as in [/predict, \"GET /users/{id}\"]");
    entry.handler.paths.emplace_back(words.size() == 2 ? words.front() : "POST", words.back());
  }
  require_field(entry.handler.paths.size() <= max_paths, "a model has 32 paths at most");
}

std::string variable_in(const std::string& field) {
  std::string name = field.substr(field.find('.') + 1);
  require_field(is_word_with(name, "_") && !name.starts_with("TROUPE_"),
                "a variable has letters, digits and _, and does not begin with TROUPE_");
  return name;
}

void set_worker_variable(declaration& entry, const std::string& name, const std::string& text) {
  const std::vector<std::string> values =
      parts_of(text, text.find(';') == std::string::npos ? ',' : ';');
  auto& lists = entry.handler.worker_environment;
  require_field(!values.empty() && (lists.empty() || lists.begin()->second.size() == values.size()),
                "write a value for each worker, as in [0, 1], and as many for each variable");
  lists[name] = values;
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
      {"reload", [](declaration& into, text truth) { into.reloads = truth_in(truth); }},
      {"run_in", set_run_in},
      {"trees", set_trees},
      {"typed", [](declaration& into, text truth) { into.handler.is_typed = truth_in(truth); }},
      {"concurrency", set_concurrency},
      {"accept", set_upload_types},
      {"headers", set_headers},
      {"paths", set_paths},
      {"decompress",
       [](declaration& into, text truth) { into.handler.decompresses = truth_in(truth); }},
      {"remote", set_remote}};
  if (const auto found = setters.find(field); found != setters.end())
    return found->second(entry, value);
  if (field.starts_with("worker_env."))
    return set_worker_variable(entry, variable_in(field), value);
  if (field.starts_with("env.")) {
    entry.handler.environment[variable_in(field)] = value;
    return;
  }
  require_field(field != "inherit",
                "this field was removed, so delete it. What a version lacks always comes from the "
                "active one");
  constexpr std::string_view prefix = "argument.";
  require_field(field.starts_with(prefix),
                concat({"there is no such field, but argument.KEY, env.KEY, worker_env.KEY, ",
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
  require_field(has_code || !entry.reloads, "`reload` needs `code`");
  require_field(has_code || entry.run_in.empty(), "`run_in` needs `code`");
  require_field(!has_code || entry.trees.empty(), "`trees` is for a model without `code`");
  if (entry.model.platform.empty()) entry.model.platform = has_code ? "python" : "trees";
}

// The runtime applies the section `services` later, but the route and the trials need these two as well.
void set_defaults(declaration& entry, const options& settings) {
  service_options& own = entry.options;
  own.deadline = 10s;
  // Callers choose the content and the deadline, so one of them could open it for all.
  own.breaker.enabled = false;
  own.idempotent = true;  // A prediction has no effect.
  if (entry.model.platform == "python") {
    if (entry.python.empty()) entry.python = settings.of<serving_settings>().python;
    own.isolated = true;
    own.concurrent = entry.concurrency;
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

void add_handler_traits(declaration& entry, const serving_settings& settings) {
  handler_options& own = entry.handler;
  require_field(!entry.code.empty() || (!own.is_typed && !own.is_concurrent &&
                                        own.environment.empty() && own.worker_environment.empty()),
                "`typed`, `concurrency` and variables need `code`");
  require_field(
      entry.model.platform != "trees" || (own.upload_types.empty() && own.headers.empty()),
      "trees take no uploads and read no headers");
  own.max_json_values = settings.max_json_values;
  own.shows_exceptions = entry.reloads;
  entry.model.handler = std::make_shared<handler_traits>(
      own, entry.options.version.value_or(std::string(default_version)));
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
      add_handler_traits(entry, settings.of<serving_settings>());
      out.push_back(std::move(entry));
    }
    return out;
  } catch (const std::invalid_argument& defect) {
    throw std::runtime_error(
        concat({"serving.services: ", in_quotes(current_key), ": ", defect.what()}));
  }
}

}  // namespace troupe::serving
