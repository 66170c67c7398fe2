#include <troupe/module/supervision_report.hpp>

#include <algorithm>

namespace troupe::supervision {

void merge(supervision_report& total, const supervision_report& part) {
  total.starts += part.starts;
  total.deaths += part.deaths;
  total.restarts += part.restarts;
  total.kills += part.kills;
  total.gave_up += part.gave_up;
  total.dead_letters.insert(total.dead_letters.end(), part.dead_letters.begin(),
                            part.dead_letters.end());
}

void add_dead_letter(std::vector<dead_letter>& letters, const dead_letter& letter) {
  constexpr std::size_t max_letters = 64;
  const auto existing = std::find_if(letters.begin(), letters.end(), [&](const dead_letter& other) {
    return other.id == letter.id && other.path == letter.path;
  });
  if (existing != letters.end()) {
    existing->kills += letter.kills;
    return;
  }
  if (letters.size() >= max_letters) letters.erase(letters.begin());
  letters.push_back(letter);
}

}  // namespace troupe::supervision
