#include "runtime/cli/own_node.hpp"

#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <unistd.h>

#include <array>
#include <filesystem>
#include <fstream>
#include <set>
#include <sstream>

namespace troupe::cli {
namespace {

std::optional<std::uint16_t> port_in_url(std::string_view url) {
  const std::size_t scheme_end = url.find("://");
  if (scheme_end == url.npos) return std::nullopt;
  std::string_view authority = url.substr(scheme_end + 3);
  authority = authority.substr(0, authority.find_first_of("/?#"));
  const std::size_t colon = authority.rfind(':');
  if (colon != authority.npos && !authority.ends_with(']'))
    return parse_number<std::uint16_t>(authority.substr(colon + 1));
  return equal_ignoring_case(url.substr(0, scheme_end), "https") ? 443 : 80;
}

// Returns the sockets as the links in /proc/PID/fd name them, or `nullopt` if one is another user's. The
// columns are those of proc_net(5).
std::optional<std::set<std::string>> own_sockets_listening_on(std::uint16_t port) {
  std::set<std::string> sockets;
  for (const char* table : {"/proc/net/tcp", "/proc/net/tcp6"}) {
    std::ifstream rows(table);
    for (std::string row; std::getline(rows, row);) {
      std::array<std::string, 10> words;
      std::istringstream stream(row);
      for (std::string& word : words) stream >> word;
      const auto& [slot, local, remote, state, queues, timer, retries, user, timeout, inode] =
          words;
      if (state != "0A" ||
          parse_number<std::uint16_t>(local.substr(local.find(':') + 1), 16) != port)
        continue;
      if (parse_number<uid_t>(user) != ::geteuid()) return std::nullopt;
      sockets.insert(concat({"socket:[", inode, "]"}));
    }
  }
  return sockets;
}

bool runs_node(const std::filesystem::path& process) {
  std::error_code unreadable;
  if (std::filesystem::equivalent(process / "exe", "/proc/self/exe", unreadable)) return true;
  std::ifstream arguments(process / "cmdline");
  std::string word;
  return std::getline(arguments, word, '\0') && std::getline(arguments, word, '\0') &&
         (word == "node" || word == "serve");
}

// Processes and their files come and go meanwhile, so an error only ends the list.
template <class Visit>
void for_each_entry(const std::filesystem::path& folder, Visit visit) {
  std::error_code gone;
  for (std::filesystem::directory_iterator entry(folder, gone), end; entry != end;
       entry.increment(gone))
    visit(entry->path());
}

}  // namespace

port_holder holder_of_port(const std::string& url) {
  const auto port = port_in_url(url);
  auto sockets = port ? own_sockets_listening_on(*port) : std::nullopt;
  if (!sockets || ::access("/proc/net/tcp", R_OK) != 0) return port_holder::stranger;
  if (sockets->empty()) return port_holder::nobody;
  for_each_entry("/proc", [&](const std::filesystem::path& process) {
    if (!parse_number<pid_t>(process.filename().string()) || !runs_node(process)) return;
    for_each_entry(process / "fd", [&](const std::filesystem::path& descriptor) {
      std::error_code closed;
      sockets->erase(std::filesystem::read_symlink(descriptor, closed).string());
    });
  });
  return sockets->empty() ? port_holder::own_node : port_holder::stranger;
}

}  // namespace troupe::cli
