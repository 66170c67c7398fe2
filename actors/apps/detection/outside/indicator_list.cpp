#include "actors/apps/detection/outside/indicator_list.hpp"

#include <troupe/support/mix.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <algorithm>
#include <bit>
#include <tuple>

namespace troupe::detection {
namespace {

std::pair<std::uint64_t, std::uint64_t> wide_number_of(const address& host) {
  std::array<std::uint64_t, 2> halves{};
  for (std::size_t i = 0; i < host.bytes.size(); ++i)
    halves[i / 8] = halves[i / 8] << 8U | host.bytes[i];
  return {halves[0], halves[1]};
}

std::uint64_t endpoint_hash(std::pair<std::uint64_t, std::uint64_t> host, std::uint16_t port) {
  return mix(mix(mix(host.first) ^ host.second), port);
}

std::uint64_t site_hash(std::pair<std::uint64_t, std::uint64_t> host) {
  return mix(endpoint_hash(host, 0));
}

std::uint64_t filter_bits_of(std::uint64_t hash) {
  std::uint64_t bits = 0;
  for (const unsigned shift : {40U, 46U, 52U, 58U})
    bits |= std::uint64_t{1} << (hash >> shift & 63U);
  return bits;
}

std::uint64_t name_hash(std::string_view name, std::string_view path) {
  const std::hash<std::string_view> hash;
  return mix(hash(name), hash(path));
}

}  // namespace

void indicator_list::add(const result<indicator>& entry, std::string_view text, line_number line) {
  if (!entry) return skip(entry.error().text, text, line);
  if (const std::string_view defect = entry->defect(); !defect.empty())
    return skip(defect, text, line);
  if (size_ == max_entries)
    return skip("a list has at most 10,000,000 entries; divide it", text, line);
  ++size_;
  if (!entry->name.empty()) return hashes_.push_back({name_hash(entry->name, entry->path), line});
  const wide_number first = wide_number_of(entry->first);
  if (entry->first != entry->last)
    return ranges_.push_back({first, wide_number_of(entry->last), line});
  const bool is_site = entry->is_site && entry->port == 0;
  has_sites_ |= is_site;
  hashes_.push_back({is_site ? site_hash(first) : endpoint_hash(first, entry->port), line});
}

void indicator_list::skip(std::string_view reason, std::string_view text, line_number line) {
  const auto known = std::ranges::find(skipped_, reason, &skipped_entries::reason);
  if (known != skipped_.end()) {
    ++known->count;
    return;
  }
  skipped_.push_back({std::string(reason),
                      concat({"line ", std::to_string(line), ": ", tables::quoted_cell(text)}), 1});
}

void indicator_list::seal() {
  std::ranges::sort(hashes_, {},
                    [](const hashed_entry& each) { return std::pair(each.hash, each.line); });
  filter_.assign(std::bit_ceil(hashes_.size() / 4 + 1), 0);
  for (const hashed_entry& each : hashes_)
    filter_[each.hash & (filter_.size() - 1)] |= filter_bits_of(each.hash);
  std::ranges::sort(ranges_, [](const range_entry& a, const range_entry& b) {
    return std::tie(a.first, b.last, a.line) < std::tie(b.first, a.last, b.line);
  });
  std::size_t kept = 0;
  for (const range_entry& each : ranges_)
    if (kept == 0 || each.last > ranges_[kept - 1].last) ranges_[kept++] = each;
  ranges_.resize(kept);
}

indicator_list::line_number indicator_list::find_hash(std::uint64_t hash) const {
  if ((filter_bits_of(hash) & ~filter_[hash & (filter_.size() - 1)]) != 0) return 0;
  const auto found = std::ranges::lower_bound(hashes_, hash, {}, &hashed_entry::hash);
  return found != hashes_.end() && found->hash == hash ? found->line : 0;
}

indicator_list::line_number indicator_list::find_address(const address& host,
                                                         std::uint16_t port) const {
  const wide_number number = wide_number_of(host);
  if (const line_number line = find_hash(endpoint_hash(number, port))) return line;
  if (const line_number line = find_hash(endpoint_hash(number, 0))) return line;
  const auto next = std::ranges::upper_bound(ranges_, number, {}, &range_entry::first);
  return next != ranges_.begin() && number <= std::prev(next)->last ? std::prev(next)->line : 0;
}

indicator_list::line_number indicator_list::find_site(const address& host) const {
  return has_sites_ ? find_hash(site_hash(wide_number_of(host))) : 0;
}

indicator_list::line_number indicator_list::find_name(std::string_view name,
                                                      std::string_view path) const {
  return find_hash(name_hash(name, path));
}

std::vector<std::string> indicator_list::warnings() const {
  std::vector<std::string> sentences;
  sentences.reserve(skipped_.size());
  for (const skipped_entries& each : skipped_) {
    const std::string more =
        each.count == 1 ? " is" : concat({" and ", std::to_string(each.count - 1), " more are"});
    sentences.push_back(concat({name_, ": ", each.first, more, " left out: ", each.reason}));
  }
  return sentences;
}

}  // namespace troupe::detection
