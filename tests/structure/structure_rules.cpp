#include "tests/structure/structure_rules.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <optional>
#include <set>

#include "tests/structure/includes.hpp"

namespace troupe::structure {
namespace {

/// "actors" for "actors/cache/x.hpp". Empty for a file in the root folder.
std::string_view folder_of(std::string_view path) {
  const auto slash = path.find('/');
  return slash == std::string_view::npos ? std::string_view{} : path.substr(0, slash);
}

/// "actors/cache/x" for "actors/cache/x.hpp".
std::string_view stem_of(std::string_view path) { return path.substr(0, path.rfind('.')); }

/// The module of a file in actors/, such as "sla", or "cache" for actors/apps/discovery/cache. Empty for
/// other files.
std::string_view module_of(std::string_view path) {
  constexpr std::string_view actors = "actors/";
  constexpr std::string_view discovery = "actors/apps/discovery/";
  if (path.starts_with(discovery)) return folder_of(path.substr(discovery.size()));
  return path.starts_with(actors) ? folder_of(below_layer(path)) : std::string_view{};
}

bool may_use_caf(std::string_view path) {
  return module_of(path) == "base" || stem_of(path).ends_with("_actor");
}

bool is_core(std::string_view path) {
  return folder_of(path) == "actors" && is_cpp(path) && !may_use_caf(path);
}

bool is_word(char c) { return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_'; }

/// This folder is exempt, because it contains the words that it looks for.
bool is_rule_source(std::string_view path) { return path.starts_with("tests/structure/"); }

bool has_word(std::string_view line, std::string_view word) {
  for (auto found = line.find(word); found != std::string_view::npos;
       found = line.find(word, found + 1)) {
    const auto end = found + word.size();
    const bool begins = found == 0 || !is_word(word.front()) || !is_word(line[found - 1]);
    const bool ends = end == line.size() || !is_word(word.back()) || !is_word(line[end]);
    if (begins && ends) return true;
  }
  return false;
}

/// Which top-level folders a folder may include. bench, tests and examples may include everything.
bool may_include(std::string_view from, std::string_view to) {
  if (from == to || from == "bench" || from == "tests" || from == "docs") return true;
  if (from == "actors") return to == "messages";
  if (from == "runtime") return to == "messages" || to == "actors";
  if (from == "chaos") return to == "messages" || to == "runtime";
  return false;
}

struct banned_word {
  std::string_view word;
  std::string_view advice;
  bool (*applies)(std::string_view path);
};

bool in_product(std::string_view path) {
  constexpr std::array folders{"messages", "actors", "runtime", "chaos"};
  return std::ranges::find(folders, folder_of(path)) != folders.end();
}

bool in_messages_or_cores(std::string_view path) {
  return folder_of(path) == "messages" || is_core(path);
}
/// actors/base is exempt, because there CAF's threads, the supervisor and an actor meet.
bool in_actor_modules(std::string_view path) {
  return folder_of(path) == "actors" && module_of(path) != "base";
}
bool outside_cli(std::string_view path) {
  return in_product(path) && path.find("/cli/") == std::string_view::npos;
}
/// To hold a thread is the fault that the agent injects, and what a contended lock is for.
bool must_not_sleep(std::string_view path) {
  if (path == "bench/calls/scaling.cpp") return false;  // A sleep emulates a core.
  return path != "runtime/service/fault_agent.cpp" && path != "runtime/shared/spin_lock.hpp" &&
         path != "runtime/service/keys/loop_group.cpp";
}
bool everywhere(std::string_view) { return true; }

constexpr std::string_view no_sleep =
    "nobody sleeps: use a timer of the actor's clock or wait for the event";
constexpr std::string_view no_clock = "a core reads no clock: take the time as an argument";
constexpr std::string_view no_threads =
    "actors share nothing: send a message, or use the request's std::stop_token";
constexpr std::string_view no_randomness =
    "take a seed or the drawn number as an argument, so that a run can be repeated";
constexpr std::string_view no_print =
    "only runtime/cli and chaos/cli print: return the text, or log it";

constexpr std::array banned{
    banned_word{"sleep_for", no_sleep, must_not_sleep},
    banned_word{"sleep_until", no_sleep, everywhere},
    banned_word{"usleep", no_sleep, everywhere},
    banned_word{"nanosleep", no_sleep, everywhere},
    banned_word{"::now(", no_clock, in_messages_or_cores},
    banned_word{"std::mutex", no_threads, in_actor_modules},
    banned_word{"std::shared_mutex", no_threads, in_actor_modules},
    banned_word{"std::atomic", no_threads, in_actor_modules},
    banned_word{"std::thread", no_threads, in_actor_modules},
    banned_word{"std::jthread", no_threads, in_actor_modules},
    banned_word{"std::condition_variable", no_threads, in_actor_modules},
    banned_word{"thread_local", no_threads, in_actor_modules},
    banned_word{"std::random_device", no_randomness, in_actor_modules},
    banned_word{"rand", no_randomness, in_actor_modules},
    banned_word{"std::cout", no_print, outside_cli},
    banned_word{"std::cerr", no_print, outside_cli},
    banned_word{"printf", no_print, outside_cli},
    banned_word{"fprintf", no_print, outside_cli},
};

/// Whether a NOLINT marker lacks the name of the check or a reason. The reason follows the marker
/// or is in a comment at most two lines above.
bool is_bare_suppression(const source_lines& lines, std::size_t line) {
  const std::string_view text = lines[line].text;
  const auto found = text.find("// NOLINT");
  if (found == std::string_view::npos || text.find("LINTEND", found) != std::string_view::npos) {
    return false;
  }
  const auto open = text.find('(', found);
  const auto close = text.find(')', found);
  if (open == std::string_view::npos || close == std::string_view::npos) return true;
  if (text.find_first_not_of(" ):", close) != std::string_view::npos) return false;
  const auto has_comment = [&](std::size_t i) {
    return lines[i].text.find("//") != std::string::npos;
  };
  return !(line >= 1 && has_comment(line - 1)) && !(line >= 2 && has_comment(line - 2));
}

void check_words(const std::string& path, const source_lines& lines, violations& found) {
  for (std::size_t i = 0; i < lines.size(); ++i) {
    for (const auto& ban : banned) {
      if (!ban.applies(path) || !has_word(lines[i].code, ban.word)) continue;
      found.push_back(
          {location_of(path, i + 1), std::string(ban.word) + ": " + std::string(ban.advice)});
    }
    if (is_rule_source(path)) continue;
    if (has_word(lines[i].text, "TODO") || has_word(lines[i].text, "FIXME")) {
      found.push_back({location_of(path, i + 1), "finish the work or drop the remark"});
    }
    if (is_bare_suppression(lines, i)) {
      found.push_back({location_of(path, i + 1), "name the check in brackets and give the reason"});
    }
  }
}

// Framing and `troupe checksum` share one search.
bool is_checksum_search(std::string_view header) {
  return header.ends_with("pipeline/grammar/checksum_search.hpp") ||
         header.ends_with("pipeline/parser/checksums.hpp") ||
         header.ends_with("pipeline/parser/checksum_catalogue.hpp");
}

}  // namespace

violations include_directions(const source_tree& tree) {
  violations found;
  for_each_include(tree, [&](const std::string& path, const include_line& include) {
    const bool is_example = path.starts_with("docs/");  // built by users, outside of this tree
    if (!include.quoted || is_example || path.starts_with("cmake/precompiled/")) return;
    const auto from = folder_of(path);
    const auto to = folder_of(include.target);
    if (to != "tests" && to != "bench" && !in_product(include.target)) {
      found.push_back(
          {location_of(path, include.line),
           "\"" + include.target + "\": include ours by the path from the root, others in <>"});
    } else if (!may_include(from, to)) {
      found.push_back({location_of(path, include.line),
                       std::string(from) + " may not include " + std::string(to) +
                           " (messages <- actors <- runtime <- chaos): move the shared word to "
                           "messages/, or turn the call into a message"});
    }
  });
  return found;
}

violations module_boundaries(const source_tree& tree) {
  violations found;
  for_each_include(tree, [&](const std::string& path, const include_line& include) {
    const auto from = module_of(path);
    const auto to = module_of(include.target);
    if (from.empty() || to.empty() || from == to) return;
    // These are plain classes, which have no actor to send a message to.
    if (to == "files") return;
    if (to == "packets" && (from == "ingest" || builds_on_discovery(path))) return;
    if (from == "ingest" && is_checksum_search(include.target)) return;
    const bool is_library =
        to == "trees" || to == "anomalies" || to == "ingest" || to == "pipeline";
    if (builds_on_discovery(path) && is_library && is_core(include.target)) return;
    found.push_back({location_of(path, include.line), std::string(from) + " may not include " +
                                                          std::string(to) +
                                                          ": let them exchange messages"});
  });
  return found;
}

violations chaos_engine_knows_no_module(const source_tree& tree) {
  const auto is_general = [](std::string_view path) {
    return path.starts_with("chaos/engine/") || path.starts_with("chaos/kit/") ||
           path.starts_with("chaos/live/") || path == "chaos/cli/chaos_main.cpp" ||
           stem_of(path) == "chaos/cli/explain";
  };
  violations found;
  for_each_include(tree, [&](const std::string& path, const include_line& include) {
    const std::string_view target = include.target;
    if (!is_general(path) || is_general(target)) return;
    // "store" for both "runtime/store/x.hpp" and "troupe/store.hpp".
    const auto below_root = below_layer(target);
    const auto part = below_root.substr(0, below_root.find_first_of("/._"));
    const bool is_of_module = part == "discovery" || part == "cluster" || part == "store";
    if (!is_of_module && folder_of(target) != "chaos") return;
    found.push_back({location_of(path, include.line),
                     include.target + ": the engine knows no module; its workload must tell it"});
  });
  return found;
}

violations pure_cores(const source_tree& tree) {
  violations found;
  for_each_include(tree, [&](const std::string& path, const include_line& include) {
    if (folder_of(path) == "messages" && include.target.starts_with("caf/")) {
      found.push_back({location_of(path, include.line),
                       "include <troupe/module/caf.hpp>, or add there what is missing"});
    }
    if (!is_core(path)) return;
    std::set<std::string> seen{path};
    auto chain = include.target.starts_with("caf/")
                     ? std::optional<std::string>("")
                     : include_chain_to_caf(tree, path_of(include), seen);
    if (!chain) return;
    found.push_back({location_of(path, include.line),
                     "a core reaches CAF through " + include.target +
                         (chain->empty() ? "" : " > " + *chain) +
                         ": keep the decision here, move the rest to the _actor file"});
  });
  return found;
}

violations banned_words(const source_tree& tree) {
  violations found;
  for (const auto& [path, lines] : tree) {
    if (is_cpp(path)) check_words(path, lines, found);
    if (!path.ends_with("CMakeLists.txt") && !path.ends_with(".cmake")) continue;
    for (std::size_t i = 0; i < lines.size(); ++i) {
      if (lines[i].text.find("file(GLOB") == std::string::npos) continue;
      found.push_back({location_of(path, i + 1), "sources are listed, never globbed"});
    }
  }
  return found;
}

violations machine_traces(const source_tree& tree) {
  constexpr std::array traces{"/work/",           "/home/",          "/root/",
                              "/Users/",          "registry.npmjs.", "deb.debian.org",
                              "snapshot.debian.", "archive.ubuntu.", "npmmirror"};
  violations found;
  for (const auto& [path, lines] : tree) {
    if (is_rule_source(path)) continue;
    for (std::size_t i = 0; i < lines.size(); ++i) {
      for (const std::string_view trace : traces) {
        if (lines[i].text.find(trace) == std::string::npos) continue;
        found.push_back({location_of(path, i + 1),
                         std::string(trace) +
                             " holds on one machine only: use a relative path, or what the "
                             "machine's own settings say"});
      }
    }
  }
  return found;
}

}  // namespace troupe::structure
