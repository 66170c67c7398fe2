#include "actors/apps/detection/outside/list_columns.hpp"

#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <algorithm>
#include <set>

#include "actors/apps/detection/base/url_text.hpp"
#include "actors/apps/detection/outside/indicator.hpp"

namespace troupe::detection {
namespace {

bool is_usable_cell(std::string_view cell) {
  const result<indicator> entry = indicator::parse(cell.substr(0, cell.find('\n')));
  return is_entry(entry) && entry->defect().empty() && entry->is_unmistakable();
}

bool is_site_of(std::string_view site, std::string_view host) {
  const std::string name = tables::lower_case(url_parts(host).host);
  return concat({".", tables::lower_case(site)}).ends_with(concat({".", name}));
}

/// Returns 1 for an indicator, 0 for an empty cell and -1 for any other.
int indicator_vote(std::string_view cell) {
  if (cell.empty() || cell == "-") return 0;
  return cell.find_first_of(".:") != std::string_view::npos && is_usable_cell(cell) ? 1 : -1;
}

// Beside an address, "prefix" names the network of its provider.
column_role role_of_networks(std::string_view heading) {
  return tables::is_among(heading_word(heading), "cidr subnet") ? column_role::host
                                                                : column_role::possible_host;
}

}  // namespace

void list_columns::add(std::string heading, column_role role) {
  const std::size_t index = columns_.size();
  columns_.push_back({.heading = std::move(heading), .role = role});
  if (std::ranges::any_of(choice_, [&](const std::string& name) { return is_named(index, name); }))
    chosen_.push_back(index);
}

std::optional<std::size_t> list_columns::find_or_add(const std::string& heading) {
  const auto index = static_cast<std::size_t>(
      std::ranges::find(columns_, heading, &column::heading) - columns_.begin());
  if (index == tables::max_columns) return std::nullopt;
  if (index < columns_.size()) return index;
  // The answer of a server to a failed request has members such as "documentation_url".
  const column_role role = role_of_heading(heading);
  const bool is_unsure = role == column_role::possible_url || role == column_role::possible_host;
  add(heading, is_unsure ? column_role::other : role);
  if (is_settled_ && role == column_role::prefix) columns_.back().role = role_of_networks(heading);
  return index;
}

bool list_columns::is_named(std::size_t index, std::string_view name) const {
  const std::string word = heading_word(name);
  return name == std::to_string(index + 1) ||
         (!word.empty() && word == heading_word(columns_[index].heading));
}

void list_columns::settle(std::span<const tables::table_row> sample) {
  settle_prefixes(sample);
  settle_possible_columns();
  settle_links(sample);
  is_settled_ = true;
}

void list_columns::count_indicators(const tables::table_row& row) {
  for (std::size_t index = 0; column& each : columns_) {
    const std::string& cell = row[index++];
    if (!each.is_used && each.role != column_role::remark && each.role != column_role::source)
      each.indicator_lead += indicator_vote(cell);
  }
}

void list_columns::settle_prefixes(std::span<const tables::table_row> sample) {
  for (const std::size_t index : with_role(column_role::prefix)) {
    const auto has_length = [&](const tables::table_row& row) {
      return prefix_length(row[index]).has_value();
    };
    int lead = 0;
    for (const tables::table_row& row : sample) lead += indicator_vote(row[index]);
    if (lead > 0 || std::ranges::none_of(sample, has_length))
      columns_[index].role = role_of_networks(columns_[index].heading);
  }
}

void list_columns::settle_possible_columns() {
  const auto has = [&](column_role role) { return first_with_role(role).has_value(); };
  if (has(column_role::value) || has(column_role::url) || has(column_role::host)) return;
  for (column& candidate : columns_) {
    // Only the first counts: the "server IP" behind a "client IP" is another party.
    if (candidate.role != column_role::possible_url && candidate.role != column_role::possible_host)
      continue;
    const bool is_url = candidate.role == column_role::possible_url;
    candidate.role = is_url ? column_role::url : column_role::host;
    return;
  }
}

// A column of URLs behind the hosts has links to reports if its URLs name few sites, and not those hosts.
void list_columns::settle_links(std::span<const tables::table_row> sample) {
  const std::vector<std::size_t> host_columns = with_role(column_role::host);
  if (host_columns.empty()) return;
  std::set<std::string> hosts;
  for (const tables::table_row& row : sample) hosts.insert(row[host_columns.front()]);
  hosts.erase("");
  for (const std::size_t index : with_role(column_role::url)) {
    std::set<std::string_view> sites;
    bool is_link = index > host_columns.front() &&
                   role_of_plain_heading(columns_[index].heading) == column_role::url;
    for (const tables::table_row& row : sample) {
      const std::string_view site = url_parts(row[index]).host;
      if (site.empty()) continue;
      sites.insert(site);
      const auto has_site = [&](std::size_t host) { return is_site_of(site, row[host]); };
      is_link = is_link && std::ranges::none_of(host_columns, has_site);
    }
    if (is_link && !sites.empty() && sites.size() * 2 <= hosts.size() + 1)
      columns_[index].role = column_role::other;
  }
}

std::vector<std::size_t> list_columns::with_role(column_role role) const {
  std::vector<std::size_t> indices;
  for (std::size_t index = 0; index < columns_.size(); ++index)
    if (columns_[index].role == role) indices.push_back(index);
  return indices;
}

std::optional<std::size_t> list_columns::first_with_role(column_role role) const {
  const auto found = std::ranges::find(columns_, role, &column::role);
  if (found == columns_.end()) return std::nullopt;
  return static_cast<std::size_t>(found - columns_.begin());
}

std::string_view list_columns::heading_of(column_role role) const {
  const std::optional<std::size_t> index = first_with_role(role);
  return index ? std::string_view(columns_[*index].heading) : std::string_view();
}

std::optional<std::string> list_columns::missing_choice() const {
  for (const std::string& name : choice_)
    if (std::ranges::none_of(chosen_, [&](std::size_t index) { return is_named(index, name); }))
      return name;
  return std::nullopt;
}

std::string list_columns::names_where(bool (*test)(const column&)) const {
  constexpr std::size_t max_names = 16;
  std::vector<std::string> names;
  for (std::size_t index = 0; index < columns_.size(); ++index) {
    const column& named = columns_[index];
    if (!test(named)) continue;
    names.push_back(named.heading.empty() ? std::to_string(index + 1)
                                          : tables::quoted_cell(named.heading));
  }
  if (names.size() <= max_names) return join(names, ", ");
  return concat({join(std::span(names).first(max_names), ", "), " and ",
                 std::to_string(names.size() - max_names), " more"});
}

std::string list_columns::all_names() const {
  return names_where([](const column& /*any*/) { return true; });
}

std::string list_columns::description() const {
  const std::string used = names_where([](const column& c) { return c.is_used; });
  const std::string left = names_where(
      [](const column& c) { return !c.is_used && (!c.heading.empty() || c.indicator_lead > 0); });
  if (used.empty()) return {};
  return concat({"columns used: ", used, left.empty() ? "" : "; left: ", left});
}

std::string list_columns::doubt() const {
  const std::string names =
      names_where([](const column& c) { return c.indicator_lead > 0 && !c.is_used; });
  if (names.empty() || has_choice()) return {};
  return concat({"addresses, domains or URLs in the column ", names, " are not used; ", advice});
}

}  // namespace troupe::detection
