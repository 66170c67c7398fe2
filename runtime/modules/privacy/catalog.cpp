#include "runtime/modules/privacy/catalog.hpp"

#include <fmt/format.h>

#include <filesystem>

namespace troupe::privacy {

catalog::catalog(options settings, std::span<const module_declaration* const> modules,
                 bool is_simulated, std::function<void(const std::string&)> warn_of_key)
    : settings_(std::move(settings)),
      is_simulated_(is_simulated),
      pseudonyms_(value_of(address_pseudonyms::load(settings_, std::move(warn_of_key)))) {
  std::vector<std::string> expiring;
  for (const module_declaration* module : modules) {
    for (const auto& data : module->data) {
      all_.push_back(data.get());
      if (!data->time_column.empty()) expiring.push_back(data->name);
    }
    std::ranges::copy_if(module->tables, std::back_inserter(undeclared_),
                         [&](const std::string& table) { return find(table) == nullptr; });
  }
  for (const auto& [table, days] : settings_.of<privacy_settings>().retention_days) {
    if (std::ranges::count(expiring, table) > 0) continue;
    throw_if({errc::bad_config,
              fmt::format("privacy.retention_days.{}: the tables whose rows expire are: {}", table,
                          fmt::join(expiring, ", "))});
  }
}

const data_declaration* catalog::find(const std::string& name) const {
  const auto found = std::ranges::find(all_, name, &data_declaration::name);
  return found == all_.end() ? nullptr : *found;
}

duration catalog::retention(const data_declaration& table) const {
  if (table.time_column.empty()) return {};
  const std::map<std::string, int>& days = settings_.of<privacy_settings>().retention_days;
  if (days.contains(table.name)) return std::chrono::days(days.at(table.name));
  return table.configured_retention ? table.configured_retention(settings_)
                                    : duration(table.retention);
}

std::string catalog::kept_text(const data_declaration& data) const {
  const std::chrono::duration<double, std::chrono::days::period> days = retention(data);
  if (days.count() > 0) return fmt::format("{:g} days", days.count());
  return data.kept.empty() && !data.time_column.empty() ? "for ever" : data.kept;
}

std::vector<std::string> catalog::cache_files() const {
  std::vector<std::string> files;
  for (const data_declaration* data : all_) {
    if (!data->files) continue;
    for (const std::string& file : data->files(settings_))
      files.push_back(std::filesystem::absolute(file));
  }
  return files;
}

result<bool> catalog::clear(const data_declaration& cache) const try {
  if (is_simulated_) return false;
  const std::vector<std::string> files =
      cache.files ? cache.files(settings_) : std::vector<std::string>();
  for (const std::string& file : files) {
    if (std::filesystem::is_regular_file(file))
      std::filesystem::remove(std::filesystem::canonical(file));
  }
  return cache.clear ? cache.clear(settings_) : result<bool>(!files.empty());
} catch (const std::filesystem::filesystem_error& failure) {
  return error{errc::unavailable, failure.what()};
}

}  // namespace troupe::privacy
