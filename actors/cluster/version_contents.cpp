#include "actors/cluster/version_contents.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <map>

namespace troupe::cluster {
namespace {

using members_by_id = std::map<std::string, std::vector<std::string>>;

std::map<std::string, members_by_id> versions_in_use(const service_placement& placement) {
  std::map<std::string, members_by_id> versions;
  for (const provider& candidate : placement.providers) {
    for (const wire::Offer::Content& content : candidate.offer->contents()) {
      if (content.takes_calls())
        versions[content.version()][content.id()].push_back(candidate.node->name());
    }
  }
  return versions;
}

}  // namespace

bool has_other_content(const wire::Offer& own, const wire::Offer& other,
                       const std::string& version) {
  const auto is_named = [&](const wire::Offer::Content& content) {
    return content.version() == version;
  };
  // A name such as "best" may stand for any version.
  const bool may_be_any = !version.empty() && std::ranges::none_of(own.contents(), is_named);
  return std::ranges::any_of(other.contents(), [&](const wire::Offer::Content& theirs) {
    if (!may_be_any && !(version.empty() ? theirs.takes_calls() : is_named(theirs))) return false;
    return std::ranges::any_of(own.contents(), [&](const wire::Offer::Content& ours) {
      return ours.version() == theirs.version() && ours.id() != theirs.id();
    });
  });
}

std::vector<std::string> content_differences(service_directory& directory) {
  const auto with_members = [](const members_by_id::value_type& content) {
    return concat({content.first, " on ", join(content.second, ", ")});
  };
  std::vector<std::string> texts;
  for (const auto& [service, placement] : directory.all()) {
    for (const auto& [version, ids] : versions_in_use(placement)) {
      if (ids.size() < 2) continue;
      texts.push_back(clean_text(concat(
          {"the members have different contents of ", service, " ", version, " (",
           join(ids, " and ", with_members),
           "), so they take none of each other's calls; give each content its own version"})));
    }
  }
  return texts;
}

}  // namespace troupe::cluster
