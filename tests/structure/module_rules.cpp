#include "tests/structure/module_rules.hpp"

#include <algorithm>
#include <array>

#include "tests/structure/includes.hpp"

namespace troupe::structure {
namespace {

bool is_in_module(std::string_view path) {
  return path.starts_with("runtime/modules/") || path.starts_with("runtime/apps/");
}

struct module_finding {
  std::size_t line = 0;
  std::string word;
  std::string_view advice;
};

bool has_text(std::string_view line, std::string_view text) { return line.find(text) != line.npos; }

bool has_unexplained_mutex(const source_lines& lines, std::size_t index) {
  const std::string& code = lines[index].code;
  if (!has_text(code, "std::") || !has_text(code, "mutex ")) return false;
  const auto explains = [](const source_line& line) { return has_text(line.text, "ecause"); };
  return std::ranges::none_of(
      std::span(lines).first(index + 1).last(std::min<std::size_t>(index + 1, 3)), explains);
}

bool reaches_application(std::string_view path, const include_line& include) {
  return path.starts_with("runtime/modules/") && include.target.starts_with("actors/apps/");
}

bool is_private_to(std::string_view own, const include_line& include) {
  return include.target.starts_with("runtime/") && !include.target.starts_with("runtime/shared/") &&
         !include.target.starts_with(own);
}

std::vector<module_finding> findings_in_module(std::string_view path, const source_lines& lines) {
  constexpr std::string_view is_private =
      "a user's module could not: use a public header, or runtime/shared";
  constexpr std::string_view is_unsupervised = "use a keeper or a service, and their timers";
  constexpr std::string_view is_real = "take time and seeds from the module_context";
  constexpr std::array<std::pair<std::string_view, std::string_view>, 9> words{
      {{".runtime", is_private},
       {"implementation()", is_private},
       {"std::thread", is_unsupervised},
       {"std::jthread", is_unsupervised},
       {"std::async", is_unsupervised},
       {"sleep_for", is_unsupervised},
       {"_clock::now", is_real},
       {"std::time(", is_real},
       {"random_device", is_real}}};
  const std::string_view own =
      path.substr(0, path.find('/', path.size() - below_layer(path).size()) + 1);
  std::vector<module_finding> found;
  for (const include_line& include : includes_of(lines)) {
    if (reaches_application(path, include))
      found.push_back({include.line, include.target, "a module knows no application"});
    if (is_private_to(own, include)) found.push_back({include.line, include.target, is_private});
  }
  for (std::size_t index = 0; index < lines.size(); ++index) {
    for (const auto& [word, advice] : words) {
      if (has_text(lines[index].code, word))
        found.push_back({index + 1, std::string(word), advice});
    }
    if (has_unexplained_mutex(lines, index))
      found.push_back({index + 1, "mutex", "let a worker own the state, or say \"because ...\""});
  }
  return found;
}

}  // namespace

violations modules_stand_on_the_runtime(const source_tree& tree,
                                        std::span<const allowance> allowances) {
  violations found;
  std::set<const allowance*> used;
  for (const auto& [path, lines] : tree) {
    if (!is_cpp(path) || !is_in_module(path) || has_text(path, "cli/")) continue;
    const std::string_view in_modules = below_layer(path);
    for (const module_finding& finding : findings_in_module(path, lines)) {
      const auto allowed = std::ranges::find_if(allowances, [&](const allowance& listed) {
        return in_modules.starts_with(listed.path) && finding.word.starts_with(listed.word);
      });
      if (allowed != allowances.end()) {
        used.insert(&*allowed);
      } else {
        found.push_back(
            {location_of(path, finding.line), finding.word + ": " + std::string(finding.advice)});
      }
    }
  }
  for (const allowance& listed : allowances) {
    if (!used.contains(&listed))
      found.push_back(
          {std::string(listed.path), "drop its allowance for " + std::string(listed.word)});
  }
  return found;
}

}  // namespace troupe::structure
