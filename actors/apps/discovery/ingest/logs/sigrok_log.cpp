// Annotations of sigrok's decoders for UART, SPI and I2C, from sigrok-cli or PulseView.
#include <troupe/support/text.hpp>

#include <re2/re2.h>

#include <algorithm>

#include <troupe/tables/saved_text.hpp>
#include "actors/apps/discovery/ingest/logs/byte_joiner.hpp"
#include "actors/apps/discovery/ingest/logs/line_marks.hpp"
#include "actors/apps/discovery/ingest/logs/notation.hpp"
#include "actors/apps/discovery/ingest/logs/re2_text.hpp"

namespace troupe::logs {
namespace {

class sigrok_parser final : public log_parser {
 public:
  sigrok_parser() {
    output_.form = "sigrok annotations";
    output_.evidence = data_evidence::signature;
  }

  void add(std::string_view line, std::uint64_t number) override {
    static const RE2 data(
        R"re((?:(\d{1,18})-\d+ )?(.*): "?([[:xdigit:]]{2}(?: [[:xdigit:]]{2})*)"?)re", RE2::Latin1);
    std::string sample_number;
    std::string source;
    std::string digits;
    if (!RE2::FullMatch(re2_text(line), data, &sample_number, &source, &digits))
      return output_.skip(line, number);
    if (source.ends_with("Address write") || source.ends_with("Address read")) {
      ++transfer_;
      address_ = concat({"0x", tables::lower_case(digits)});
      return;
    }
    decoded_byte byte{{.bytes = parse_dump_row(digits),
                       .line = number,
                       .flow = address_,
                       .flow_is_address = true},
                      {},
                      transfer_};
    if (!sample_number.empty()) byte.position = std::stod(sample_number);
    if (byte.record.bytes.size() > 1) {  // a whole transfer or packet
      byte.transfer = transfer_ + 1;
      transfer_ += 2;
    }
    read_direction(source, byte.record);
    joiner_.add(std::move(byte));
  }

  void finish() override { joiner_.finish(); }

 private:
  void read_direction(const std::string& source, log_record& record) {
    if (first_source_.empty()) first_source_ = source;
    directions_.read(source, record);
    if (record.dir) {
      output_.directions_from = directions_.description();
    } else if (source != first_source_) {
      record.dir = direction::server_to_client;
      output_.directions_from = "the names of the decoders";
    }
  }

  byte_joiner joiner_{output_};
  direction_reader directions_{std::vector<std::string>{"TX", "Data read"}};
  std::string first_source_;
  std::string address_;
  std::uint64_t transfer_ = 0;
};

}  // namespace

parser_ptr make_sigrok_log(sample_lines sample, const parser_options& /*options*/) {
  static const RE2 annotation(
      R"(^(?:(?:\d+-\d+ )?(?:uart|spi|i2c)-\d+|\d+-\d+ (?:UART|SPI|I.{1,2}C)[^:]*): )",
      RE2::Latin1);
  const auto count = std::ranges::count_if(
      sample, [](const auto& line) { return RE2::PartialMatch(line, annotation); });
  if (count * 2 <= std::ssize(sample)) return nullptr;
  return std::make_unique<sigrok_parser>();
}

}  // namespace troupe::logs
