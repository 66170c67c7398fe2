// The input is the part of a page of saved answers that follows the header. A matching header is
// generated, because otherwise nothing after it would ever be read. The input is also read as a
// header.

#include <cstdlib>
#include <string>
#include <variant>

#include "actors/apps/discovery/cache/saved_page.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size);
  static_cast<void>(troupe::cache::read_page_header(input));
  troupe::cache::page_header header;
  header.body_bytes = static_cast<std::uint32_t>(size);
  header.entries = size == 0 ? 0 : 1U + data[0] % 4U;
  const auto body = troupe::cache::read_page_body(header, input, std::chrono::seconds(1), {"fuzz"});
  std::uint64_t counted = body.entries.size();
  for (const auto count : body.rejected.by_outcome) counted += count;
  if (counted != header.entries) std::abort();  // each entry is read or counted
  troupe::cache::page_writer writer;
  for (const auto& entry : body.entries) static_cast<void>(writer.add(entry));
  const auto page = writer.finish(0, {});
  const auto reread_header = troupe::cache::read_page_header(page);
  if (!std::holds_alternative<troupe::cache::page_header>(reread_header)) std::abort();
  const auto reread_body =
      troupe::cache::read_page_body(std::get<troupe::cache::page_header>(reread_header),
                                    std::string_view(page).substr(troupe::cache::page_header_bytes),
                                    troupe::duration{0}, {"again"});
  if (reread_body.entries.size() != writer.entries()) std::abort();
  return 0;
}
