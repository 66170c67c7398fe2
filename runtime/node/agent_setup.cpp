#include "runtime/node/agent_setup.hpp"

#include <troupe/support/text.hpp>

#include <cstdlib>
#include <nlohmann/json.hpp>

#include "runtime/config/service_keys.hpp"
#include "runtime/shared/confinement.hpp"

namespace troupe::detail {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(agent_setup, socket, intercepts_store, intercepts_timers,
                                   confines, overrides, placement)

namespace {

std::optional<agent_setup> read_agent_setup() {
  const char* const text = ::secure_getenv(agent_setup::variable);
  if (text == nullptr) return std::nullopt;
  const nlohmann::json fields = nlohmann::json::parse(text, nullptr, false);
  if (fields.contains("version") && fields.at("version") == agent_setup::version)
    return fields.get<agent_setup>();
  throw std::runtime_error(
      concat({agent_setup::variable, " is not of version ", std::to_string(agent_setup::version),
              ": unset it, or use the troupe-chaos of this program's release"}));
}

std::optional<std::string> override_key(const std::vector<config_key>& keys,
                                        const std::string& name, const std::string& value,
                                        options& settings) {
  const auto key = std::ranges::find(keys, name, &config_key::name);
  if (key != keys.end()) return assign(*key, value, settings);
  const std::size_t begin = services_section.size() + 1;
  const std::size_t end = name.find('.', begin);
  if (!name.starts_with(concat({services_section, "."})) || end == std::string::npos)
    return "this program has no such key";
  settings.services.push_back(
      {name.substr(begin, end - begin), name.substr(end + 1), value, "troupe-chaos"});
  service_options trial;
  return apply_setting(settings.services.back(), trial);
}

void override_keys(const std::vector<config_key>& keys, const agent_setup::key_values& values,
                   options& settings) {
  for (const auto& [name, value] : values) {
    if (const auto problem = override_key(keys, name, value, settings))
      throw std::runtime_error(concat({"troupe-chaos cannot set ", name, ": ", *problem}));
  }
}

// The modules that notify, export or use a broker ask `is_confined`.
void cut_off_from_production(const std::vector<config_key>& keys, options& settings) {
  settings.of<confinement>().is_on = true;
  for (std::string* text :
       {&settings.http.certificate_file, &settings.http.key_file, &settings.store.postgresql,
        &settings.store.password_file, &settings.cache.redis_password_file,
        &settings.cache.warm_from, &settings.cache.warm_token_file, &settings.cache.save_to,
        &settings.cluster.listen, &settings.cluster.join, &settings.cluster.advertise,
        &settings.cluster.certificate_file, &settings.cluster.key_file, &settings.cluster.ca_file,
        &settings.chaos.key_file}) {
    text->clear();
  }
  for (const auto& [name, off] : agent_setup::key_values{
           {"llm.url", ""}, {"detection.netflow", ""}, {"detection.logs", "[]"}}) {
    if (std::ranges::count(keys, name, &config_key::name) > 0)
      override_keys(keys, {{name, off}}, settings);
  }
  settings.chaos.allowed = false;
  settings.cache.tier = cache_section().tier;
  settings.log.file = "stderr";
  settings.log.sink = nullptr;
  settings.http.enabled = true;
  settings.http.client_requests =
      settings.http.max_requests;  // The harness stands for all clients.
}

}  // namespace

std::string agent_setup::text() const {
  nlohmann::json fields = *this;
  fields["version"] = version;
  return fields.dump();
}

const std::optional<agent_setup>& agent_setup::of_this_process() {
  static const std::optional<agent_setup> setup = read_agent_setup();
  return setup;
}

options confined_for_harness(options settings,
                             const std::vector<const module_declaration*>& modules) {
  const std::optional<agent_setup>& setup = agent_setup::of_this_process();
  if (!setup || !setup->confines) return settings;
  const result<std::vector<config_key>> keys = config_keys(modules);
  if (!keys) throw std::runtime_error(keys.error().text);
  override_keys(*keys, setup->overrides, settings);
  cut_off_from_production(*keys, settings);
  override_keys({config_keys().begin(), config_keys().end()}, setup->placement, settings);
  return settings;
}

}  // namespace troupe::detail
