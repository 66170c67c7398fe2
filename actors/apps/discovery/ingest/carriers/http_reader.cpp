// The bodies of HTTP/1 (RFC 9112, sections 6 and 7). Beast's parser is not used, because it cannot go on behind a
// lost packet, and rejects the loose syntax of small devices.
#include <array>
#include <charconv>
#include <optional>

#include "actors/apps/discovery/ingest/carriers/body_buffer.hpp"

namespace troupe::carriers {
namespace {

constexpr std::size_t max_http_line_bytes = std::size_t{64} << 10U;
constexpr std::size_t max_open_requests = 1024;

std::string lower_case(std::string_view text) {
  std::string lower(text);
  for (char& letter : lower)
    if (letter >= 'A' && letter <= 'Z') letter = static_cast<char>(letter - 'A' + 'a');
  return lower;
}

std::optional<std::uint64_t> leading_number(std::string_view text, int base) {
  std::uint64_t value = 0;
  if (std::from_chars(text.data(), text.data() + text.size(), value, base).ec != std::errc())
    return std::nullopt;
  return value;
}

bool is_page_type(std::string_view type) {
  constexpr std::array<std::string_view, 8> parts{"html",   "css",    "script", "image/",
                                                  "audio/", "video/", "font",   "wasm"};
  return std::ranges::any_of(parts, [&](auto part) { return type.find(part) != type.npos; });
}

/// What the start line and the fields of a message say about its body.
struct http_head {
  std::uint64_t status = 0;  // 0 for a request
  std::optional<std::uint64_t> length = {};
  std::string codings = {};  // of content and transfer, without "chunked" and "identity"
  bool is_chunked = false;
  bool is_page = false;
  bool is_event_stream = false;
  bool offers_websocket = false;

  void add_field(std::string_view line) {
    const std::string name = lower_case(take(line, line.find(':')));
    take(line, 1);
    const std::string value = lower_case(trimmed(line));
    if (name == "content-length") length = leading_number(value, 10);
    if (name == "upgrade") offers_websocket = value == "websocket";
    if (name == "content-encoding" || name == "transfer-encoding") add_codings(value);
    if (name != "content-type") return;
    is_page = is_page_type(std::string_view(value).substr(0, value.find(';')));
    is_event_stream = value.starts_with("text/event-stream");
  }

  void add_codings(std::string_view list) {
    for (; !list.empty() && codings.size() < 64; take(list, 1)) {
      const std::string_view coding = trimmed(take(list, list.find(',')));
      is_chunked |= coding == "chunked";
      // Some servers name a character set here. Clients ignore that.
      if (coding != "chunked" && coding != "identity" && coding != "none" && coding != "utf-8")
        codings += coding;
    }
  }
};

/// Undoes the coding of one body.
class http_body {
 public:
  void begin(const http_head& head) {
    const bool is_whole = head.is_page || (head.length && !head.is_chunked);
    const body_form form = is_whole ? body_form::whole : body_form::unknown;
    buffer_ = body_buffer(head.is_event_stream ? body_form::events : form,
                          head.is_page ? http_page_layer : http_body_layer);
  }

  void append(std::string_view part, const http_head& head, const piece& source, context& shared,
              output& out) {
    if (part.empty() || status_ != codecs::inflate_status::incomplete) return;
    if (head.codings.empty()) return buffer_.append(part, source, shared.message_limit_bytes, out);
    if (head.codings != "gzip" && head.codings != "x-gzip" && head.codings != "deflate") {
      status_ = codecs::inflate_status::damaged;
      return out.add_problem("a body has another coding than gzip or deflate, and was left out",
                             source.origin);
    }
    // Some senders leave out the header of zlib (RFC 9110, section 8.4.1.2).
    const bool is_raw = head.codings == "deflate" && (number_at(part, 0) & 0x8fU) != 8;
    if (!inflater_)
      inflater_.emplace(is_raw ? codecs::deflate_format::raw
                               : codecs::deflate_format::zlib_or_gzip);
    const codecs::inflated plain = buffer_.message().inflate(part, source, *inflater_, shared, out);
    buffer_.append(plain.bytes, source, shared.message_limit_bytes, out);
    status_ = plain.status;
  }

  void end_chunk(output& out) { buffer_.end_chunk(out); }
  void leave_open(output& out) { buffer_.leave_open(out); }

  void end(output& out) {
    if (!inflater_ || status_ == codecs::inflate_status::complete) buffer_.end(out);
    drop(out);
  }

  void drop(output& out) {
    buffer_.message().drop(out);
    inflater_.reset();
    status_ = codecs::inflate_status::incomplete;
  }

  [[nodiscard]] std::size_t held_bytes() const {
    return buffer_.held_bytes() + (inflater_ ? message_buffer::inflater_bytes : 0);
  }

 private:
  body_buffer buffer_;
  std::optional<codecs::inflater> inflater_;
  codecs::inflate_status status_ = codecs::inflate_status::incomplete;
};

/// The phases of each side. A gap or a defect leads to `lost`, and a packet with a start line back.
///
///   start_line --> fields --+--> sized_body or open_body ----------------------+--> start_line
///                           +--> chunk_size <--> chunk_data, then --> trailers +
class http_reader final : public carrier {
 public:
  http_reader(context& shared, output& out) : shared_(shared), out_(out) {}

  void feed(const piece& next) override {
    if (websocket_) return websocket_->feed(next);
    side_state& side = sides_.at(next.side);
    if (next.gap_before) lose_step(side);
    if (side.step == phase::lost && begins_http(next.bytes)) side.step = phase::start_line;
    piece rest = next;
    rest.gap_before = false;
    while (!rest.bytes.empty() && side.step != phase::lost && !websocket_ && !has_ended_)
      read(side, rest);
    if (side.step == phase::lost) out_.add_problem(skipped_bytes, next.origin);
    if (websocket_ && !rest.bytes.empty()) websocket_->feed(rest);
  }

  void finish() override {
    if (websocket_) websocket_->finish();
    for (side_state& side : sides_) {
      if (side.step == phase::open_body) side.body.end(out_);
      if (side.step == phase::chunk_size) side.body.leave_open(out_);
      lose_step(side);
    }
  }

  [[nodiscard]] std::string_view name() const override {
    return websocket_ ? websocket_layer : "HTTP";
  }
  [[nodiscard]] bool has_ended() const override { return has_ended_; }
  [[nodiscard]] std::size_t held_bytes() const override {
    std::size_t bytes = requests_.size() + (websocket_ ? websocket_->held_bytes() : 0);
    for (const side_state& side : sides_) bytes += side.line.size() + side.body.held_bytes();
    return bytes;
  }

 private:
  enum class phase : std::uint8_t {
    lost,
    start_line,
    fields,
    sized_body,
    open_body,  // It ends with the connection.
    chunk_size,
    chunk_data,
    trailers
  };
  enum class method : std::uint8_t { other, head, connect };

  struct side_state {
    phase step = phase::start_line;
    std::string line;
    http_head head;
    std::uint64_t open_bytes = 0;  // of the body or the chunk
    http_body body;
  };

  void lose_step(side_state& side) {
    side.body.drop(out_);
    ingest::free_memory(side.line);
    side.step = phase::lost;
    requests_.clear();
  }

  void read(side_state& side, piece& rest) {
    if (side.step == phase::open_body || side.step == phase::sized_body ||
        side.step == phase::chunk_data)
      return read_data(side, rest);
    const std::size_t end = rest.bytes.find('\n');
    side.line += take(rest.bytes, end == std::string_view::npos ? end : end + 1);
    if (side.line.size() > max_http_line_bytes) {
      out_.add_problem("a message was left out that has a line over the limit of 64 KiB",
                       rest.origin);
      return lose_step(side);
    }
    if (end == std::string_view::npos) return;
    const std::string line = std::exchange(side.line, {});
    read_line(side, trimmed(line));
  }

  void read_data(side_state& side, piece& rest) {
    const std::string_view part = take(rest.bytes, side.open_bytes);
    side.body.append(part, side.head, rest, shared_, out_);
    side.open_bytes -= part.size();
    if (side.open_bytes > 0) return;
    if (side.step != phase::chunk_data) return end_message(side);
    side.body.end_chunk(out_);
    side.step = phase::chunk_size;
  }

  void read_line(side_state& side, std::string_view line) {
    if (line.empty()) {
      if (side.step == phase::trailers) return end_message(side);
      if (side.step == phase::fields) end_head(side);
    } else if (side.step == phase::start_line) {
      read_start_line(side, line);
    } else if (side.step == phase::fields) {
      side.head.add_field(line);
    } else if (side.step == phase::chunk_size) {
      const auto size = leading_number(line, 16);
      if (!size) return lose_step(side);
      side.open_bytes = *size;
      side.step = *size == 0 ? phase::trailers : phase::chunk_data;
    }
  }

  void read_start_line(side_state& side, std::string_view line) {
    side.head = {};
    side.step = phase::fields;
    if (line.starts_with("HTTP/1.") && line.size() >= 12) {
      side.head.status = leading_number(line.substr(9), 10).value_or(200);
      return;
    }
    if (line.find(" HTTP/1.") == std::string_view::npos) return lose_step(side);
    if (requests_.size() == max_open_requests) return;
    requests_.push_back(line.starts_with("HEAD ") ? method::head : method::other);
    if (line.starts_with("CONNECT ")) requests_.back() = method::connect;
  }

  // Returns whether the response can have a body.
  bool settle_response(const http_head& head) {
    if (head.status == 101 && head.offers_websocket)
      websocket_ = make_websocket_reader(shared_, out_, true);
    has_ended_ = head.status == 101 && !head.offers_websocket;
    if (head.status < 200) return false;
    const method request = requests_.empty() ? method::other : requests_.front();
    if (!requests_.empty()) requests_.erase(requests_.begin());
    has_ended_ = request == method::connect && head.status < 300;
    return !has_ended_ && request != method::head && head.status != 204 && head.status != 304;
  }

  void end_head(side_state& side) {
    const http_head& head = side.head;
    const bool is_request = head.status == 0;
    side.step = phase::start_line;
    if (!is_request && !settle_response(head)) return;
    side.body.begin(head);
    side.open_bytes = head.length.value_or(is_request ? 0 : ~std::uint64_t{0});
    if (head.is_chunked) {
      side.step = phase::chunk_size;
    } else if (side.open_bytes > 0) {
      side.step = head.length ? phase::sized_body : phase::open_body;
    }
  }

  void end_message(side_state& side) {
    side.body.end(out_);
    side.step = phase::start_line;
  }

  context& shared_;
  output& out_;
  std::array<side_state, 2> sides_;
  std::vector<method> requests_;  // that wait for their responses
  std::unique_ptr<carrier> websocket_;
  bool has_ended_ = false;
};

}  // namespace

std::unique_ptr<carrier> make_http_reader(context& shared, output& out) {
  return std::make_unique<http_reader>(shared, out);
}

bool begins_http(std::string_view bytes) {
  constexpr std::array<std::string_view, 8> methods{"GET ",    "POST ",    "PUT ",   "HEAD ",
                                                    "DELETE ", "OPTIONS ", "PATCH ", "CONNECT "};
  if (bytes.empty() || bytes[0] < 'A' || bytes[0] > 'Z') return false;
  if (bytes.starts_with("HTTP/1.")) return true;
  if (const std::size_t end = bytes.substr(0, 2048).find('\n'); end != std::string_view::npos)
    return bytes.substr(0, end).find(" HTTP/1.") != std::string_view::npos;
  return std::ranges::any_of(methods, [&](std::string_view name) {
    return bytes.starts_with(name) && bytes.substr(name.size()).starts_with('/');
  });
}

}  // namespace troupe::carriers
