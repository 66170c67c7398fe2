#include "actors/apps/detection/records/flow_columns.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <algorithm>
#include <cmath>
#include <map>

#include "actors/apps/detection/base/direction.hpp"
#include "actors/apps/detection/records/cloudwatch_export.hpp"

namespace troupe::detection {
namespace {

using table_column = flow_columns::column;

constexpr std::string_view default_vpc_header =
    "version account-id interface-id srcaddr dstaddr srcport dstport protocol packets bytes start "
    "end action log-status";

/// In lower case, and without the marks between words.
std::string plain_table_name(std::string_view written) {
  std::string name;
  for (const char letter : written.substr(0, 40))
    if (std::isalnum(static_cast<unsigned char>(letter)) != 0)
      name += static_cast<char>(letter | 0x20);
  return name;
}

// The flags of AWS lack the ACK of clients, so each connection would look unfinished. They are left out.
table_column column_named(std::string_view written) {
  using enum table_column;
  // clang-format off
  static const std::map<std::string, table_column> known{
      // nfdump up to 1.7.4, and from 1.7.5
      {"ts", start}, {"te", end}, {"td", duration}, {"sa", source}, {"da", target}, {"sp", source_port},
      {"dp", target_port}, {"pr", transport}, {"flg", flags}, {"ipkt", packets}, {"ibyt", bytes},
      {"opkt", back_packets}, {"obyt", back_bytes}, {"ra", exporter},
      {"firstseen", start}, {"lastseen", end}, {"duration", duration}, {"proto", transport}, {"flags", flags},
      // Argus
      {"starttime", start}, {"lasttime", end}, {"dur", duration}, {"sport", source_port}, {"dport", target_port},
      {"state", state}, {"srcpkts", packets}, {"srcbytes", bytes}, {"dstpkts", back_packets},
      {"dstbytes", back_bytes}, {"totpkts", total_packets}, {"totbytes", total_bytes},
      // AWS
      {"start", start}, {"end", end}, {"srcaddr", source}, {"dstaddr", target}, {"pktsrcaddr", packet_source},
      {"pktdstaddr", packet_target}, {"srcport", source_port}, {"dstport", target_port},
      {"protocol", transport}, {"packets", packets}, {"bytes", bytes}, {"action", action},
      {"logstatus", status}, {"interfaceid", exporter}};
  // clang-format on
  const auto found = known.find(plain_table_name(written));
  return found == known.end() ? other : found->second;
}

std::string_view take_table_cell(std::string_view& line, char separator) {
  const std::size_t closing = line.starts_with('"') ? line.find('"', 1) : 0;
  std::string_view cell =
      line.substr(0, line.find(separator, closing == std::string_view::npos ? 0 : closing));
  line.remove_prefix(std::min(line.size(), cell.size() + 1));
  if (cell.size() >= 2 && cell.starts_with('"') && cell.ends_with('"'))
    cell = cell.substr(1, cell.size() - 2);
  return trimmed(cell);
}

// #VALUE! is no comment, but what a spreadsheet leaves of a cell.
bool is_table_remark(std::string_view line, char separator) {
  if (line.starts_with('#')) return !tables::is_missing(line.substr(0, line.find(separator)));
  return line.starts_with("Summary") || line.starts_with("No matching flows");
}

// nfdump ends with "Summary", the names of its sums, and these.
bool names_sums(std::string_view line) {
  return line.starts_with("flows") && plain_table_name(line).starts_with("flowsbytes");
}

bool is_default_vpc_row(std::string_view line) {
  return line.starts_with("2 ") && line.find(" eni-") != std::string_view::npos &&
         std::ranges::count(line, ' ') == std::ranges::count(default_vpc_header, ' ');
}

std::optional<std::uint8_t> flags_of_letters(std::string_view letters) {
  constexpr std::string_view by_bit = "FSRPAU";
  unsigned flags = 0;
  for (const char letter : letters)
    if (const std::size_t bit = by_bit.find(letter); bit != std::string_view::npos)
      flags |= 1U << bit;
  if (letters.starts_with("0x"))
    flags = parse_number<std::uint8_t>(letters.substr(2), 16).value_or(0);
  return flags == 0 ? std::nullopt : std::optional(static_cast<std::uint8_t>(flags));
}

bool is_protocol_name(std::string_view written) {
  const auto is_plain = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '-' || c == '/';
  };
  return !written.empty() && written.front() > '9' && std::ranges::all_of(written, is_plain);
}

std::optional<std::uint8_t> transport_named(std::string_view written) {
  // Argus names some protocols above UDP in its place.
  static const std::map<std::string, std::uint8_t> known{
      {"icmp", 1},  {"igmp", 2},  {"tcp", 6},     {"udp", 17},      {"rtp", 17},   {"rtcp", 17},
      {"udt", 17},  {"ipv6", 41}, {"gre", 47},    {"esp", 50},      {"ah", 51},    {"icmp6", 58},
      {"ospf", 89}, {"pim", 103}, {"icmpv6", 58}, {"ipv6icmp", 58}, {"vrrp", 112}, {"sctp", 132}};
  // pandas writes whole numbers as 6.0 if their column has a gap.
  if (written.ends_with(".0") || written.ends_with(",0")) written.remove_suffix(2);
  if (const auto number = parse_number<std::uint8_t>(written)) return number;
  const auto found = known.find(plain_table_name(written));
  return found == known.end() ? std::nullopt : std::optional(found->second);
}

}  // namespace

/// The cells of one line. The functions that convert a cell remember the first that is invalid.
class flow_columns::row {
 public:
  row(flow_columns& table, const time_zone& zone, logged_values& values)
      : table_(table), zone_(zone), values_(values) {}

  std::string_view& operator[](column name) { return cells_.at(static_cast<std::size_t>(name)); }
  bool has(column name) { return !(*this)[name].empty(); }

  [[nodiscard]] bool is_about_ip() {
    const std::string_view status = (*this)[column::status];
    if (status == "NODATA" || status == "SKIPDATA") return false;
    // Argus also writes records about itself, about ARP and about other protocols of the link.
    const std::string_view name = (*this)[column::transport];
    return !is_argus() || transport_named(name) || !is_protocol_name(name);
  }

  sensed_flow read() {
    sensed_flow sensed{.exporter = is_argus() ? 0 : exporter_id((*this)[column::exporter]),
                       .is_cut_by_timer = true};
    flow_record& flow = sensed.flow;
    flow.start = time(column::start);
    flow.end = has(column::duration) || !has(column::end) ? flow.start + interval(column::duration)
                                                          : std::max(flow.start, time(column::end));
    sensed.export_time = flow.end;
    flow.key = key();
    flow.is_inspected = false;
    flow.is_denied = equal_ignoring_case((*this)[column::action], "REJECT");
    flow.sent = {count(column::packets), count(column::bytes)};
    if (is_argus() || count(column::back_packets) > 0)
      flow.received = {count(column::back_packets), count(column::back_bytes)};
    if (is_argus()) complete_argus_flow(flow);
    if (flow.key.transport == ip_tcp && has(column::flags))
      flow.sent.flags = flags_of_letters((*this)[column::flags]);
    return sensed;
  }

  void add_unknown_marks(other_fields& others) {
    const auto check = [&](column name, bool is_known) {
      if (!is_known && has(name))
        others.add(concat({name_of_column(name), "=", (*this)[name]}), (*this)[name],
                   other_fields::unknown_marks);
    };
    const std::string_view action = (*this)[column::action];
    check(column::action,
          equal_ignoring_case(action, "ACCEPT") || equal_ignoring_case(action, "REJECT"));
    check(column::status, (*this)[column::status] == "OK");
    check(column::transport, transport_named((*this)[column::transport]).has_value());
  }

  error problem;

 private:
  [[nodiscard]] const std::string& name_of_column(column name) const {
    return table_.names_.at(static_cast<std::size_t>(name));
  }
  [[nodiscard]] bool is_argus() const { return table_.start_name_ == "starttime"; }

  template <class Value>
  Value checked(const std::optional<Value>& value, column name, std::string_view expected) {
    if (!value && !problem)
      problem = {errc::bad_input,
                 concat({clean_text(name_of_column(name)), " is '",
                         clean_text((*this)[name].substr(0, 60)), "', and must be ", expected})};
    return value.value_or(Value{});
  }

  // A spreadsheet turns a date into its number of days. As seconds, that is the first day of 1970, where captures
  // without a clock begin. `ra -u` writes those with six decimals.
  bool is_number_of_days(std::string_view text) {
    if (values_.options().unit || text.find(':') != std::string_view::npos) return false;
    const double number = values_.fraction(text).value_or(0);
    const bool fits = number > 30'000 && number < 80'000;
    if (!is_argus()) return fits;
    if (!table_.has_days_) table_.has_days_ = fits && text.size() != std::size("46027.333333") - 1;
    return fits && *table_.has_days_;
  }
  traffic_time time(column name) {
    const std::string_view text = (*this)[name];
    return checked(
        is_number_of_days(text) ? values_.day_number(text, zone_) : values_.time(text, zone_), name,
        logged_values::time_forms);
  }
  traffic_time interval(column name) {
    return checked(values_.interval((*this)[name]), name,
                   logged_values::interval_forms((*this)[name]));
  }
  float count(column name) {
    if (!has(name)) return missing;
    return static_cast<float>(checked(values_.count((*this)[name]), name, "a whole number from 0"));
  }
  address host(column preferred, column otherwise) {
    const column name = has(preferred) ? preferred : otherwise;
    return checked(address::parse((*this)[name]), name, "an IP address");
  }
  std::uint16_t port(column name) {
    const std::string_view text = has(name) ? (*this)[name] : "0";
    return checked(text.starts_with("0x") ? parse_number<std::uint16_t>(text.substr(2), 16)
                                          : values_.word(text),
                   name, "a number from 0 to 65535 (ra -n)");
  }

  flow_key key() {
    const std::string_view transport = (*this)[column::transport];
    const bool is_name = is_protocol_name(transport);
    flow_key out{.source = host(column::packet_source, column::source),
                 .target = host(column::packet_target, column::target),
                 .transport = is_name ? transport_named(transport).value_or(255)
                                      : checked(transport_named(transport), column::transport,
                                                "a protocol such as 6 or tcp")};
    std::tie(out.source_port, out.target_port) =
        is_icmp_flow(out) ? icmp_type_and_code(out)
                          : std::pair(port(column::source_port), port(column::target_port));
    return out;
  }

  // nfdump writes "type.code" or 256 * type + code as the target's port, and Argus 256 * code + type as the
  // source's. AWS writes neither, and each message then counts as an echo.
  std::pair<std::uint16_t, std::uint16_t> icmp_type_and_code(const flow_key& ends) {
    const std::string_view text = (*this)[column::target_port];
    const std::size_t dot = text.find_first_of(".,");
    // A spreadsheet may write 2048 as 2,048 or 2.048.
    const bool is_grouped =
        dot != text.npos && text.size() == dot + 4 && (text[dot] == ',' || text[dot + 1] == '0');
    if (dot != text.npos && !is_grouped) {
      const auto part = [&](std::string_view digits) {
        return checked(parse_number<std::uint8_t>(digits), column::target_port, "type.code");
      };
      return {part(text.substr(0, dot)), part(text.substr(dot + 1))};
    }
    const unsigned both = port(is_argus() ? column::source_port : column::target_port);
    const auto high = static_cast<std::uint16_t>(both >> 8U);
    const auto low = static_cast<std::uint16_t>(both & 0xffU);
    if (is_argus()) return {low, high};
    if (both == 0 && table_.start_name_ == "start") return {ends.transport == ip_icmp ? 8 : 128, 0};
    return {high, low};
  }

  // Many tables have only the sums of both sides. If both have sent something, each gets half.
  void split_argus_sums(flow_side& sent, flow_side& received) {
    const float packets = count(column::total_packets);
    const float bytes = count(column::total_bytes);
    const std::string_view state = (*this)[column::state];
    const bool is_one_way = has(column::bytes) ? sent.bytes == bytes
                                               : packets == 1 || state == "REQ" || state == "INT" ||
                                                     state.ends_with('_');
    if (!has(column::packets)) sent.packets = is_one_way ? packets : std::ceil(packets / 2);
    if (!has(column::packets) && sent.bytes == 0) sent.packets = 0;
    if (!has(column::bytes) && is_one_way) sent.bytes = bytes;
    if (!has(column::back_packets)) received.packets = packets - sent.packets;
    if (!has(column::back_bytes)) received.bytes = bytes - sent.bytes;
  }

  void complete_argus_flow(flow_record& flow) {
    split_argus_sums(flow.sent, flow.received);
    for (flow_side* side : {&flow.sent, &flow.received}) {
      constexpr float ethernet_bytes = 14;
      side->bytes -= ethernet_bytes * side->packets;
      if (side->bytes < 0) side->bytes = missing;
      if (side->packets < 0) side->packets = missing;
    }
    std::string_view state = (*this)[column::state];
    if (state == "REQ") state = "S_";
    if (state == "RST" && flow.sent.packets == 1 && flow.received.packets == 1) state = "S_RA";
    const std::size_t middle = state.find('_');
    if (flow.key.transport != ip_tcp || middle == std::string_view::npos) return;
    flow.sent.flags = flags_of_letters(state.substr(0, middle)).value_or(0);
    flow.received.flags = flags_of_letters(state.substr(middle + 1)).value_or(0);
  }

  flow_columns& table_;
  const time_zone& zone_;
  logged_values& values_;
  std::array<std::string_view, column_count> cells_{};
};

std::string_view flow_columns::sniff(std::string_view head) {
  if (head.find('\0') != std::string_view::npos) return {};
  const bool has_events = cloudwatch::has_record(head);
  flow_columns table;
  while (!head.empty() && !table.has_header()) {
    const std::string_view line = head.substr(0, head.find_first_of("\r\n"));
    head.remove_prefix(std::min(head.size(), line.size() + 1));
    table.read_header(trimmed(line));
  }
  if (!table.has_header() && !has_events) return {};
  if (!table.has_header() || table.start_name_ == "start") return "AWS VPC flow log";
  return table.start_name_ == "starttime" ? "Argus table" : "nfdump table";
}

flow_columns flow_columns::of_default_vpc() {
  flow_columns table;
  table.read_header(default_vpc_header);
  return table;
}

bool flow_columns::read_header(std::string_view line) {
  if (!has_header() && is_default_vpc_row(line)) return !read_header(default_vpc_header);
  // Nearly all records begin so, and no header does.
  if (line.empty() || line.front() == '{' || (line.front() >= '0' && line.front() <= '9'))
    return false;
  flow_columns next;
  const std::size_t mark = line.find_first_of(",\t;|");
  next.separator_ = mark == std::string_view::npos ? ' ' : line[mark];
  line = tables::without_mark(line);
  while (!line.empty()) {
    const std::string_view name = take_table_cell(line, next.separator_);
    // Columns that blanks align cannot be split, since cells may be empty.
    if (name.empty() && next.separator_ == ' ') return false;
    next.columns_.push_back(column_named(name));
    next.headings_.emplace_back(name);
    next.names_.at(static_cast<std::size_t>(next.columns_.back())) = name;
  }
  for (const column needed : {column::start, column::source, column::target, column::transport})
    if (std::ranges::count(next.columns_, needed) != 1) return false;
  next.start_name_ = plain_table_name(next.names_.front());
  *this = std::move(next);
  return true;
}

result<flow_log::line_kind> flow_columns::read_row(std::string_view line, const time_zone& zone,
                                                   logged_values& values, const sensed_sink& sink,
                                                   other_fields& others) {
  if (separator_ == ' ' && start_name_ == "start") line = cloudwatch::without_time(line);
  if (line.find_first_not_of(",; \t") == std::string_view::npos) return flow_log::line_kind::header;
  const bool has_sums = std::exchange(is_in_summary_, names_sums(line));
  if (has_sums || is_in_summary_ || is_table_remark(line, separator_))
    return flow_log::line_kind::header;
  row cells(*this, zone, values);
  const bool ends_with_separator = line.ends_with(separator_);
  auto count = static_cast<std::size_t>(ends_with_separator);
  for (std::size_t index = 0; !line.empty(); ++index, ++count) {
    const std::string_view cell = take_table_cell(line, separator_);
    if (index >= columns_.size() || cell == "-") continue;
    cells[columns_[index]] = cell;
    if (columns_[index] == column::other) others.add(headings_[index], cell);
  }
  const std::size_t max_count = columns_.size() + static_cast<std::size_t>(ends_with_separator);
  if (count < columns_.size() || count > max_count) {
    return error{errc::bad_input,
                 concat({"it has ", std::to_string(count), " columns, and the header names ",
                         std::to_string(columns_.size())})};
  }
  if (!cells.is_about_ip()) return flow_log::line_kind::other_event;
  sensed_flow sensed = cells.read();
  if (cells.problem) return cells.problem;
  cells.add_unknown_marks(others);
  sink(std::move(sensed));
  return flow_log::line_kind::record;
}

}  // namespace troupe::detection
