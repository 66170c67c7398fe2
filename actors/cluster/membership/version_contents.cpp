#include "actors/cluster/membership/version_contents.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/text.hpp>

#include <algorithm>
#include <limits>
#include <map>
#include <tuple>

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

using content = wire::Offer::Content;

// A name such as "best" may stand for any version.
bool may_answer(const wire::Offer& offer, const content& loaded, const std::string& version) {
  if (version.empty()) return loaded.takes_calls();
  return loaded.version() == version ||
         !std::ranges::contains(offer.contents(), version, &content::version);
}

// The lowest one counts. A member that still joins has no number.
auto precedence_of(const member& node, const content& loaded) {
  const std::uint64_t number = node.record.join_number();
  return std::tuple(loaded.source() == content::START_OF_NODE, node.record.leaving(),
                    number == 0 ? std::numeric_limits<std::uint64_t>::max() : number, node.name());
}

// A copy has the files of a deployed version in another layout, and so another hash.
bool have_other_files(const content& left, const content& right) {
  const auto is_copy_of = [](const content& copy, const content& original) {
    return copy.source() == content::COPY_OF_DEPLOYED &&
           original.source() != content::START_OF_NODE;
  };
  return !left.files().empty() && !right.files().empty() && left.files() != right.files() &&
         !is_copy_of(left, right) && !is_copy_of(right, left);
}

bool is_content_overruled(const service_placement& placement, const member& node,
                          const content& loaded) {
  const content* counting = &loaded;
  const member* holder = &node;
  for (const provider& other : placement.providers) {
    for (const content& rival : other.offer->contents()) {
      if (rival.version() != loaded.version() || rival.files().empty() ||
          precedence_of(*other.node, rival) >= precedence_of(*holder, *counting))
        continue;
      counting = &rival;
      holder = other.node;
    }
  }
  return have_other_files(loaded, *counting);
}

std::vector<std::string> overruled_members(const service_placement& placement,
                                           const std::string& version) {
  std::vector<std::string> names;
  for (const provider& candidate : placement.providers) {
    for (const content& loaded : candidate.offer->contents()) {
      if (loaded.version() == version && is_content_overruled(placement, *candidate.node, loaded))
        names.push_back(candidate.node->name());
    }
  }
  return names;
}

}  // namespace

bool has_other_content(const wire::Offer& own, const wire::Offer& other,
                       const std::string& version) {
  return std::ranges::any_of(other.contents(), [&](const content& theirs) {
    return may_answer(own, theirs, version) &&
           std::ranges::any_of(own.contents(), [&](const content& ours) {
             return ours.version() == theirs.version() && ours.id() != theirs.id();
           });
  });
}

bool is_overruled(service_directory& directory, const member& node, const std::string& service,
                  const std::string& version) {
  const std::size_t sign = service.find('@');
  const bool is_branch = sign != std::string::npos;
  const service_placement* placement =
      is_branch ? directory.find(service.substr(0, sign)) : directory.find(service);
  if (placement == nullptr) return false;
  const auto own = std::ranges::find(placement->providers, &node, &provider::node);
  return own != placement->providers.end() &&
         std::ranges::any_of(own->offer->contents(), [&](const content& loaded) {
           return (is_branch ? loaded.version() == service.substr(sign + 1)
                             : may_answer(*own->offer, loaded, version)) &&
                  is_content_overruled(*placement, node, loaded);
         });
}

std::vector<std::string> content_differences(service_directory& directory) {
  const auto with_members = [](const members_by_id::value_type& entry) {
    return concat({entry.first, " on ", join(entry.second, ", ")});
  };
  std::vector<std::string> texts;
  for (const auto& [service, placement] : directory.all()) {
    for (const auto& [version, ids] : versions_in_use(placement)) {
      if (ids.size() < 2) continue;
      const std::vector<std::string> overruled = overruled_members(placement, version);
      const std::string effect = overruled.empty()
                                     ? "they take none of each other's calls"
                                     : concat({"it is not served by ", join(overruled, ", ")});
      texts.push_back(clean_text(concat({"the members have different contents of ", service, " ",
                                         version, " (", join(ids, " and ", with_members), "), so ",
                                         effect, "; give each content its own version"})));
    }
  }
  return texts;
}

}  // namespace troupe::cluster
