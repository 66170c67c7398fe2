// The text of Linux's usbmon (Documentation/usb/usbmon.rst), and the reports that usbhid-dump prints.
#include <troupe/support/text.hpp>

#include <algorithm>

#include "actors/apps/discovery/ingest/logs/encodings.hpp"
#include "actors/apps/discovery/ingest/logs/re2_text.hpp"

namespace troupe::logs {
namespace {

// The older format 1t has no bus.
const RE2& usbmon_event() {
  static const RE2 pattern(
      R"(\s*\S+ (\d{1,18}) [SCE] (([CZIB])([io]):(?:(\d{1,5}):)?(\d{1,3}):(\d{1,2})) (.*))",
      RE2::Latin1);
  return pattern;
}

// With the option -f, a dot stands for each transfer.
const RE2& usbhid_heading() {
  static const RE2 pattern(
      R"([\s.>]*((\d{3}):(\d{3}):(\d{3})):(STREAM|DESCRIPTOR) +(\d{1,12}\.\d{1,9})\s*)",
      RE2::Latin1);
  return pattern;
}

class usbmon_parser final : public log_parser {
 public:
  usbmon_parser() {
    output_.form = "usbmon text";
    output_.evidence = data_evidence::signature;
  }

  void add(std::string_view line, std::uint64_t number) override {
    static const RE2 tail(
        R"((?:s ((?:[[:xdigit:]]{2} ){2}(?:[[:xdigit:]]{4} ){3})|(?:\S+ )+?)(\d{1,9})(?: =((?: (?:[[:xdigit:]]{2}){1,4})+)| [^= ])?\s*)",
        RE2::Latin1);
    std::string stamp;
    std::string address;
    std::string type;
    std::string way;
    std::string bus;
    std::string rest;
    std::string setup;
    std::string words;
    usb_event event;
    if (!RE2::FullMatch(re2_text(line), usbmon_event(), &stamp, &address, &type, &way, &bus,
                        &event.device, &event.endpoint, &rest))
      return output_.skip(line, number);
    if (!RE2::FullMatch(rest, tail, &setup, &event.size, &words))
      return output_.bad_lines.push_back({number, "not an event of usbmon that can be read"});
    if (setup.empty() && words.empty()) return output_.excuse("events without data");
    event.bus = bus.empty() ? 0 : static_cast<std::uint32_t>(std::stoul(bus));
    event.is_from_device = way == "i";
    event.is_isochronous = type == "Z";
    event.setup = hex_bytes(setup);
    // Its three words are printed as numbers, but sent with the low byte first.
    if (!setup.empty()) swap_pairs(std::span(event.setup).subspan(2));
    log_record record{.bytes = hex_bytes(words), .line = number, .seconds = std::stod(stamp) / 1e6};
    output_.explain(line, record,
                    {{"time", stamp},
                     {"id", address},
                     {"setup", setup},
                     {"length", std::to_string(event.size)}});
    wrap_as_usb_transfer(record, event);
    output_.records.push_back(std::move(record));
  }
};

// It does not print the endpoint, so the number of the interface stands in its place.
class usbhid_parser final : public log_parser {
 public:
  usbhid_parser() {
    output_.form = "usbhid-dump";
    output_.evidence = data_evidence::signature;
  }

  void add(std::string_view line, std::uint64_t number) override {
    static const RE2 row(R"([\s>]*((?:[[:xdigit:]]{2} )*[[:xdigit:]]{2})\s*)", RE2::Latin1);
    std::string text;
    if (report_.line != 0 && RE2::FullMatch(re2_text(line), row, &text)) {
      const byte_string bytes = hex_bytes(text);
      if (report_.bytes.size() < max_record_bytes)
        report_.bytes.insert(report_.bytes.end(), bytes.begin(), bytes.end());
      event_.size += static_cast<std::uint32_t>(bytes.size());
      return;
    }
    finish();
    event_ = {.is_from_device = true};
    if (RE2::FullMatch(re2_text(line), usbhid_heading(), &address_, &event_.bus, &event_.device,
                       &event_.endpoint, &text, &stamp_) &&
        text == "STREAM") {
      report_ = {.line = number, .seconds = std::stod(stamp_)};
      heading_ = line;
    } else if (!trimmed(line).empty()) {
      output_.excuse("descriptors");
    }
  }

  void finish() override {
    log_record record = std::exchange(report_, {});
    if (record.line == 0) return;
    if (record.bytes.empty())
      return output_.bad_lines.push_back({record.line, "a report without bytes"});
    output_.explain(heading_, record, {{"id", address_}, {"time", stamp_}});
    wrap_as_usb_transfer(record, event_);
    output_.records.push_back(std::move(record));
  }

 private:
  log_record report_;
  usb_event event_;
  std::string heading_;
  std::string address_;
  std::string stamp_;
};

}  // namespace

parser_ptr make_usb_log(sample_lines sample, const parser_options& /*options*/) {
  const auto count = [&](const RE2& pattern) {
    return std::ranges::count_if(sample,
                                 [&](const auto& line) { return RE2::FullMatch(line, pattern); });
  };
  if (count(usbmon_event()) * 4 > std::ssize(sample)) return std::make_unique<usbmon_parser>();
  if (count(usbhid_heading()) > 0) return std::make_unique<usbhid_parser>();
  return nullptr;
}

}  // namespace troupe::logs
