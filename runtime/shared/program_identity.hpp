#pragma once

#include <cstddef>
#include <filesystem>
#include <string>
#include <string_view>
#include <system_error>

namespace troupe {

/// "shop" for "shop-1.2.3" and "shop_v2.0". A number without a dot is part of the name.
[[nodiscard]] inline std::string without_version(std::string_view name) {
  std::size_t start = name.find_last_not_of("0123456789.") + 1;
  if (!name.substr(start).contains('.')) return std::string(name);
  if (start == 1 && name.starts_with('v')) return {};
  if (start >= 2 && name[start - 1] == 'v' && std::string_view("-_").contains(name[start - 2]))
    --start;
  if (start >= 1 && std::string_view("-_").contains(name[start - 1])) --start;
  return std::string(name.substr(0, start));
}

/// What tells the programs of one user apart. Stores keep both texts, so a change of their rules is a new stored format.
struct program_identity {
  std::filesystem::path executable;

  [[nodiscard]] static program_identity of_this_process() {
    constexpr std::string_view replaced = " (deleted)";  // proc_pid_exe(5)
    std::error_code without_proc;
    std::string path = std::filesystem::read_symlink("/proc/self/exe", without_proc);
    if (path.ends_with(replaced)) path.resize(path.size() - replaced.size());
    return {path};
  }

  [[nodiscard]] std::string name() const {
    const std::string plain = without_version(executable.filename().native());
    return plain.empty() ? "unnamed" : plain;
  }

  /// The same for all releases of a program, such as /opt/shop-1.2/shop and /opt/shop-1.3/shop, or those that
  /// deployment tools put into shop/releases/41 and shop/releases/42.
  [[nodiscard]] std::filesystem::path lineage() const {
    std::filesystem::path out;
    for (const std::filesystem::path& part : executable)
      out /= out.filename() == "releases" ? "*" : without_version(part.native());
    return out;
  }

  /// Its default store, unless its data are in `shared_store_file`.
  [[nodiscard]] std::filesystem::path store_file(const std::filesystem::path& state_folder) const {
    return state_folder / "programs" / name() / "store.sqlite";
  }
};

/// The default store of `troupe`, and up to release 0.7.0 that of all programs.
[[nodiscard]] inline std::filesystem::path shared_store_file(
    const std::filesystem::path& state_folder) {
  return state_folder / "store.sqlite";
}

}  // namespace troupe
