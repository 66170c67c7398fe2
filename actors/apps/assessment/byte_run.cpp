#include "actors/apps/assessment/byte_run.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <stdexcept>

namespace troupe::assessment {

std::size_t byte_run::index_of(std::string_view part) const {
  return static_cast<std::size_t>(std::ranges::upper_bound(starts, offset_of(part)) -
                                  starts.begin() - 1);
}

std::vector<byte_run> runs_of(const traffic_group& group) {
  std::vector<byte_run> runs;
  std::vector<std::array<std::optional<std::size_t>, 2>> sides(group.flows.size());
  for (const message& each : group.messages) {
    if (each.size == 0) continue;
    std::optional<std::size_t>& index = sides.at(each.flow).at(static_cast<std::size_t>(each.dir));
    if (!index || group.l4 != transport::tcp) {
      index = runs.size();
      runs.emplace_back();
    }
    byte_run& run = runs[*index];
    run.messages.push_back(&each);
    run.starts.push_back(run.bytes.size());
    run.bytes += as_text(group.payload(each));
  }
  for (const auto& [client, server] : sides) {
    if (group.l4 != transport::tcp || !client || !server) continue;
    runs[*client].peer = server;
    runs[*server].peer = client;
  }
  return runs;
}

byte_pattern::byte_pattern(const std::string& expression) {
  RE2::Options options(RE2::Latin1);
  options.set_dot_nl(true);
  options.set_log_errors(false);
  compiled_ = std::make_unique<const RE2>(expression, options);
  // The text of the error would quote the expression, which may be made of secrets.
  if (!compiled_->ok()) throw std::logic_error("a pattern of the assessment is invalid");
}

bool byte_pattern::occurs_in(std::string_view bytes) const {
  return RE2::PartialMatch({bytes.data(), bytes.size()}, *compiled_);
}

void byte_pattern::for_each(std::string_view bytes,
                            const std::function<void(std::string_view)>& visit) const {
  std::array<re2::StringPiece, 2> groups;
  std::size_t offset = 0;
  while (offset < bytes.size() &&
         compiled_->Match({bytes.data(), bytes.size()}, offset, bytes.size(), RE2::UNANCHORED,
                          groups.data(), 2)) {
    visit({groups[1].data(), groups[1].size()});
    offset = std::max(offset + 1,
                      static_cast<std::size_t>(groups[1].data() - bytes.data()) + groups[1].size());
  }
}

std::size_t number_at(std::string_view bytes, std::size_t offset, std::size_t width) {
  std::size_t value = 0;
  for (std::size_t index = offset; index < offset + width; ++index)
    value = value << 8U | (index < bytes.size() ? static_cast<std::uint8_t>(bytes[index]) : 0U);
  return value;
}

}  // namespace troupe::assessment
