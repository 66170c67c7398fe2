#include "runtime/modules/serving/handler_traits.hpp"

#include <troupe/support/json_limits.hpp>
#include <troupe/support/text.hpp>

#include <nlohmann/json.hpp>

namespace troupe::serving {
namespace {

// In OpenAPI a reference counts from the root of the document, so each definition becomes a component.
void add_components(http_route& route, const std::string& name, nlohmann::ordered_json schema) {
  constexpr std::string_view local = "\"#/$defs/";
  const auto relocated = [&](const nlohmann::ordered_json& part) {
    std::string text = part.dump();
    for (auto offset = text.find(local); offset != std::string::npos;
         offset = text.find(local, offset))
      text.replace(offset, local.size(), concat({"\"#/components/schemas/", name, "."}));
    return text;
  };
  for (const auto& entry : schema["$defs"].items())
    route.schemas[concat({name, ".", entry.key()})] = relocated(entry.value());
  schema.erase("$defs");
  route.schemas[name] = relocated(schema);
}

}  // namespace

/// It lives as long as the command of one version. Streamed calls pass the cache, hedges and other
/// nodes by, and that must end with the last version that streams.
class handler_traits::hello_listener {
 public:
  explicit hello_listener(std::shared_ptr<handler_traits> owner) : owner_(std::move(owner)) {}
  hello_listener(const hello_listener&) = delete;
  hello_listener& operator=(const hello_listener&) = delete;
  ~hello_listener() { owner_->streaming_hellos_ -= counted_; }

  void note(const process_hello& hello) {
    if (hello.streams) {
      ++owner_->streaming_hellos_;
      ++counted_;
    }
    owner_->note_hello(hello);
  }

 private:
  const std::shared_ptr<handler_traits> owner_;
  std::atomic<std::size_t> counted_ = 0;
};

void handler_traits::prepare(process_command& command) {
  for (const auto& [key, value] : declared_.environment) command.environment[key] = value;
  command.environment["TROUPE_HANDLER"] =
      concat({declared_.is_typed ? "typed " : "", declared_.is_concurrent ? "concurrent " : "",
              declared_.shows_exceptions ? "show_exceptions" : ""});
  for (const auto& [key, values] : declared_.worker_environment) {
    command.worker_environments.resize(values.size());
    for (std::size_t index = 0; index < values.size(); ++index)
      command.worker_environments[index][key] = values[index];
  }
  command.on_hello =
      std::bind_front(&hello_listener::note, std::make_shared<hello_listener>(shared_from_this()));
}

void handler_traits::note_hello(const process_hello& hello) {
  if (check_json_limits(hello.json_schema)) return;
  const auto schemas = nlohmann::ordered_json::parse(hello.json_schema, nullptr, false);
  if (!schemas.contains("version") || !schemas["version"].is_string()) return;
  const auto version = schemas["version"].get<std::string>();
  const std::scoped_lock lock(mutex_);
  const bool is_first = version.empty() || version.starts_with(first_version_ + "+edit");
  versions_[is_first ? first_version_ : version] = {hello.json_schema, hello.streams};
}

void handler_traits::describe(http_route& route, const std::string& version,
                              const std::string& prefix) const {
  std::unique_lock lock(mutex_);
  if (!versions_.contains(version)) return;
  const version_traits traits = versions_.at(version);
  lock.unlock();
  if (traits.streams) route.response_body = {{"application/x-ndjson"}, {"text/event-stream"}};
  auto schemas = nlohmann::ordered_json::parse(traits.schemas);
  for (const auto& [side, forms] :
       {std::pair{"request", &route.request_body}, std::pair{"response", &route.response_body}}) {
    if (!schemas[side].is_object()) continue;
    const std::string name = concat({prefix, ".", side});
    add_components(route, name, schemas[side]);
    for (http_content& form : *forms) {
      if (form.type.ends_with("json") || form.type == "multipart/form-data" ||
          form.type == "application/x-www-form-urlencoded")
        form.schema = name;
    }
  }
}

}  // namespace troupe::serving
