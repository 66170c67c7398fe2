#include "actors/apps/discovery/pipeline/grammar/name_chains.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>

namespace troupe::grammar {

namespace {
constexpr std::uint8_t pointer_mark = 0xc0;     // RFC 1035 section 4.1.4
constexpr std::uint8_t max_label_bytes = 63;    // RFC 1035 section 2.3.4
constexpr std::uint32_t max_chain_bytes = 255;  // RFC 1035 section 2.3.4
}  // namespace

chain read_chain(bytes_view bytes) {
  chain out;
  std::size_t offset = 0;
  while (offset < bytes.size() && offset < max_chain_bytes) {
    const auto head = bytes[offset];
    if (head == 0) return {static_cast<std::uint32_t>(offset + 1), out.labels};
    if (head >= pointer_mark) {
      if (offset + 2 > bytes.size()) return {};
      return {static_cast<std::uint32_t>(offset + 2), out.labels};
    }
    if (head > max_label_bytes || offset + 1 + head > bytes.size()) return {};
    const auto label = bytes.subspan(offset + 1, head);
    if (!std::all_of(label.begin(), label.end(), is_printable)) return {};
    ++out.labels;
    offset += 1U + head;
  }
  return {};
}

// Two labels come from the prototype study (docs/design/format-inference.md). That 98 % of
// the scopes must have a chain is chosen by hand; no measurement is recorded.
std::optional<std::uint32_t> find_chain(std::span<const scope> scopes, std::uint32_t last_offset) {
  const auto subset = subsample(scopes, 128);
  const auto end = std::min(min_size(subset), last_offset);
  for (std::uint32_t offset = 0; offset < end; ++offset) {
    std::size_t long_chains = 0;
    std::size_t failed = 0;
    for (const auto& scope : subset) {
      const auto found = read_chain(scope.bytes.subspan(offset));
      if (found.size == 0) ++failed;
      if (found.labels >= 2) ++long_chains;
      if (failed * 50 > subset.size()) break;
    }
    if (failed * 50 <= subset.size() && long_chains * 2 > subset.size()) return offset;
  }
  return std::nullopt;
}

}  // namespace troupe::grammar
