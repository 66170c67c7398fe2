// The keys that modules declare.

#include <troupe/support/text.hpp>

#include <algorithm>
#include <set>

#include "runtime/config/keys.hpp"
#include "runtime/config/objectives.hpp"
#include "runtime/config/service_keys.hpp"
#include "runtime/shared/reserved_names.hpp"

namespace troupe {
namespace {

using measure = config_key::measure;

// Returns an empty text if the key is valid.
std::string defect_of(const config_key& key) {
  if (key.section() == key.name || !is_plain_name(key.section()) || !is_plain_name(key.member()) ||
      key.name.find("__") != std::string_view::npos) {
    return "a key is called section.name, in a-z, 0-9 and single _";
  }
  if (key.section() == objectives_section || key.section() == services_section)
    return "this section belongs to the node";
  options defaults;
  const auto problem = assign(key, text_of(key, defaults), defaults);
  return problem ? "its default is not allowed: " + *problem : "";
}

std::string owner_of(const config_key& key) {
  return key.module.empty() ? "the node" : "the module " + in_quotes(key.module);
}

std::set<std::string_view> replacing_keys(std::span<const module_declaration* const> modules) {
  std::set<std::string_view> names;
  for (const module_declaration* module : modules) {
    for (const config_key& key : module->keys) {
      if (!module->is_built_in && key.module != module->name && !reserved::keys.contains(key.name))
        names.insert(key.name);
    }
  }
  return names;
}

}  // namespace

bool is_plain_name(std::string_view text) {
  const auto fits = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_';
  };
  return !text.empty() && text.size() <= 64 && std::ranges::all_of(text, fits);
}

result<std::vector<config_key>> config_keys(std::span<const module_declaration* const> modules) {
  std::vector<config_key> all(config_keys().begin(), config_keys().end());
  const std::set<std::string_view> replaced = replacing_keys(modules);
  std::erase_if(all, [&](const config_key& key) { return replaced.contains(key.name); });
  for (const module_declaration* module : modules) {
    for (const config_key& key : module->keys) {
      const bool is_listed = key.module == module->name && find_key(key.name) != nullptr;
      if (is_listed || (module->is_built_in && replaced.contains(key.name))) continue;
      const auto known = std::ranges::find(all, key.name, &config_key::name);
      const std::string defect =
          known == all.end() ? defect_of(key) : owner_of(*known) + " has it already; rename one";
      if (!defect.empty()) {
        return error{errc::bad_config, concat({"module ", in_quotes(module->name), ", key ",
                                               in_quotes(key.name), ": ", defect})};
      }
      all.push_back(key);
      all.back().module = module->name;
    }
  }
  return all;
}

bool is_shipped(const config_key& key) {
  const config_key* shipped = find_key(key.name);
  return shipped != nullptr && shipped->meaning == key.meaning && shipped->module == key.module;
}

std::vector<config_key> detail::keys_of_module(std::string_view module,
                                               std::vector<config_key> keys) {
  for (config_key& key : keys) key.module = module;
  return keys;
}

config_key keys::text(const char* name, const target<std::string>& member, const char* meaning,
                      std::vector<std::string_view> choices) {
  return member.row(name, meaning, measure::none, {0, 0}, std::move(choices));
}

config_key keys::flag(const char* name, const target<bool>& member, const char* meaning) {
  return member.row(name, meaning, measure::none, {0, 1}, {"true", "false"});
}

config_key keys::number(const char* name,
                        const target<std::uint16_t, std::uint32_t, std::uint64_t, std::int32_t,
                                     std::int64_t, double>& member,
                        double minimum, double maximum, const char* meaning) {
  return member.row(name, meaning, measure::none, {minimum, maximum});
}

config_key keys::time(const char* name, const target<duration>& member, duration minimum,
                      duration maximum, const char* meaning) {
  return member.row(name, meaning, measure::time,
                    {static_cast<double>(minimum.count()), static_cast<double>(maximum.count())});
}

config_key keys::size(const char* name, const target<std::uint32_t, std::uint64_t>& member,
                      double minimum, double maximum, const char* meaning) {
  return member.row(name, meaning, measure::bytes, {minimum, maximum});
}

}  // namespace troupe
