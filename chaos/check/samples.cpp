#include "chaos/check/samples.hpp"

#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

namespace troupe::chaos {

result<std::vector<request_sample>> read_samples(std::string_view text, const std::string& file) {
  std::vector<request_sample> samples;
  for (std::size_t number = 1; !text.empty(); ++number) {
    const std::string_view line = trimmed(tables::take_line(text));
    if (line.empty()) continue;
    const std::string origin = fmt::format("{}:{}", file, number);
    if (!nlohmann::json::accept(line)) {
      return error{
          errc::bad_input,
          fmt::format("{}: {} is not JSON; write one whole request in each line, as `jq -c` does",
                      origin, tables::quoted_cell(line))};
    }
    if (samples.size() == max_samples)
      return error{
          errc::too_large,
          fmt::format("{}: there are {} samples at most; shorten the file", origin, max_samples)};
    samples.push_back({origin, std::string(line)});
  }
  if (samples.empty())
    return error{errc::bad_input, file + ": has no sample; write one request in JSON in each line"};
  return samples;
}

result<std::vector<request_sample>> load_samples(const std::string& file) {
  const result<std::string> text =
      tables::read_text_file(file, max_sample_file_bytes, "a file of samples");
  if (!text) return text.error();
  return read_samples(*text, file);
}

}  // namespace troupe::chaos
