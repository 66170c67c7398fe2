// Takes the first line as the subject of an erasure, and the rest as what is stored.

#include "actors/modules/privacy/subject.hpp"
#include "tests/fuzz/must.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size);

int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  namespace privacy = troupe::privacy;
  using troupe::fuzz::must;
  const std::string text(data, data + size);
  std::size_t end = 0;
  for (const privacy::mention& each : privacy::find_addresses(text)) {
    must(each.offset >= end && (each.address.size() == 4 || each.address.size() == 16));
    end = each.offset + each.size;
  }
  must(end <= size);
  const auto subject = privacy::canonical_subject(text.substr(0, text.find('\n')));
  if (!subject) return 0;
  const privacy::subject_matcher matcher(*subject);
  const std::string stored = text.substr(text.find('\n') + 1);
  must(matcher.is_number() || matcher.occurs_in(*subject));
  must(matcher.occurs_in_bytes(stored) || matcher.redact(stored) == stored);
  return 0;
}
