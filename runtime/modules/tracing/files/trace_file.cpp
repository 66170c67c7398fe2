#include "runtime/modules/tracing/files/trace_file.hpp"

#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>

#include <google/protobuf/io/coded_stream.h>

#include "actors/files/input_file.hpp"
#include "runtime/modules/tracing/files/shared_ids.hpp"
#include "runtime/modules/tracing/files/trace_json.hpp"

namespace troupe::tracing {
namespace {

using ingest::byte_reader;
using ingest::byte_source;

constexpr std::uint64_t max_file_bytes = std::uint64_t{64} << 30U;  // Both also count unpacked.
constexpr std::uint64_t max_message_bytes = std::uint64_t{256} << 20U;
constexpr std::size_t head_bytes = 512;

// The tag of the first field of OTLP's Protobuf is a line end. That of a value or of the scopes, 0x12, follows soon.
bool is_protobuf(std::string_view head) {
  return head.size() > 2 && head[0] == '\n' && head[1] != '\0' &&
         head.find('\x12') != std::string_view::npos;
}

// The file exporter of the collector writes four bytes of size before each message of Protobuf, and before each that it
// packs with zstd. UTF-16 and UTF-32 have a zero in the fifth byte if they have one in the first.
bool has_frames(std::string_view head) {
  return head.size() > 4 && as_bytes(head)[0] < '\t' &&
         (head[4] == '\n' || head[4] == '{' || head[4] == '\x28');
}

std::unique_ptr<byte_reader> open_content(std::unique_ptr<byte_source> source,
                                          std::uint64_t max_bytes) {
  return ingest::unpack(std::move(source), {.max_bytes = max_bytes, .limits_expansion = false})
      .reader;
}

// It grows with what is really there, whatever size the file claims.
std::string take_message(byte_reader& reader, std::uint64_t size) {
  if (size > max_message_bytes)
    throw std::invalid_argument("a message has more than 256 MiB, or the file is no OTLP");
  std::string bytes;
  while (bytes.size() < size) {
    const std::string_view part =
        as_text(reader.peek(std::min<std::uint64_t>(size - bytes.size(), 1U << 16U)));
    if (part.empty()) throw input_is_cut();
    bytes += part;
    reader.skip(part.size());
  }
  return bytes;
}

std::uint64_t take_varint(byte_reader& reader) {
  constexpr std::size_t max_varint_bytes = 10;
  const ingest::byte_view bytes = reader.peek(max_varint_bytes);
  google::protobuf::io::CodedInputStream in(bytes.data(), static_cast<int>(bytes.size()));
  std::uint64_t value = 0;
  if (in.ReadVarint64(&value)) {
    reader.skip(static_cast<std::uint64_t>(in.CurrentPosition()));
    return value;
  }
  if (bytes.size() < max_varint_bytes) throw input_is_cut();
  throw std::invalid_argument("that is no OTLP");
}

/// Reads one file. Its private functions throw what a `json_cursor` throws.
class trace_file_reader {
 public:
  explicit trace_file_reader(std::optional<trace_id> detailed)
      : builder_(file_.content, detailed) {}

  [[nodiscard]] result<trace_file> read(std::unique_ptr<byte_source> source) && {
    const std::unique_ptr<byte_reader> reader = open_content(std::move(source), max_file_bytes);
    bool is_cut = false;
    std::string problem;
    try {
      if (has_frames(as_text(reader->peek(head_bytes)))) {
        read_frames(*reader);
      } else {
        read_messages(*reader);
      }
    } catch (const input_is_cut&) {
      is_cut = true;
    } catch (const not_utf8& failure) {
      problem = failure.what();
    } catch (const std::invalid_argument& failure) {
      problem = concat({place_, ": ", failure.what()});
    }
    if (reader->problem().ends_with("ends in the middle")) {
      is_cut = true;
    } else if (!reader->problem().empty()) {
      problem = reader->problem();  // It explains the other.
    }
    if (!problem.empty()) return error{errc::bad_input, problem};
    return finish(is_cut);
  }

 private:
  void read_messages(byte_reader& reader) {
    const std::string_view head = as_text(reader.peek(head_bytes));
    if (is_protobuf(head)) return read_protobuf(reader);
    if (const error wide = tables::check_not_wide(head)) throw not_utf8(wide.text);
    json_cursor in(reader);
    const auto note_line = [&] { place_ = concat({"line ", std::to_string(in.line())}); };
    try {
      json_.read(in);
    } catch (const std::exception&) {
      note_line();
      throw;
    }
    note_line();
  }

  // Tempo's response has the same first field. Its third is a status, in which 1 means "partial".
  void read_protobuf(byte_reader& reader) {
    constexpr std::uint64_t tag_of_spans = 0x0a;
    constexpr std::uint64_t tag_of_status = 0x18;
    while (!reader.peek(1).empty()) {
      place_ = concat({"byte ", std::to_string(reader.position())});
      const std::uint64_t tag = take_varint(reader);
      if (tag < 8 || (tag % 8 != 0 && tag % 8 != 2)) throw std::invalid_argument("that is no OTLP");
      const std::uint64_t number = take_varint(reader);
      is_partial_ = is_partial_ || (tag == tag_of_status && number == 1);
      if (tag % 8 == 0) continue;
      const std::string bytes = take_message(reader, number);
      if (const error problem = tag == tag_of_spans ? builder_.add_encoded(bytes) : error{})
        throw std::invalid_argument(problem.text);
    }
  }

  void read_frames(byte_reader& reader) {
    while (!reader.peek(1).empty()) {
      const std::string place = place_ = concat({"byte ", std::to_string(reader.position())});
      const std::uint32_t size = ingest::big32(as_bytes(take_message(reader, 4)), 0);
      if (size == 0) continue;
      const std::string frame = take_message(reader, size);
      const auto content = open_content(ingest::open_memory(as_bytes(frame)), max_message_bytes);
      std::string problem;
      try {
        read_messages(*content);
      } catch (const input_is_cut&) {
        problem = "the message there is incomplete";
      } catch (const std::invalid_argument& failure) {
        problem = failure.what();
      }
      place_ = place;
      if (!content->problem().empty()) problem = content->problem();
      if (!problem.empty()) throw std::invalid_argument(problem);
    }
  }

  [[nodiscard]] result<trace_file> finish(bool is_cut) {
    std::vector<span>& spans = file_.content.spans;
    if (std::erase_if(spans, waits_for_process) > 0 && !is_cut)
      return error{errc::bad_input, "its spans have a processID, but it lacks the processes"};
    const std::size_t without_time = separate_shared_ids(spans);
    const std::string cut = concat({"it is cut off", place_.empty() ? "" : " at ", place_});
    if (spans.empty() && is_cut)
      return error{errc::bad_input, concat({cut, ", and no span before that is whole"})};
    if (spans.empty())
      return error{errc::bad_input,
                   without_time > 0 ? "none of its spans has a timestamp" : "it has no span"};
    std::vector<std::string>& warnings = file_.warnings;
    if (is_cut)
      warnings.push_back(concat(
          {cut, "; the whole spans before that are used (", std::to_string(spans.size()), ")"}));
    if (without_time > 0)
      warnings.push_back(
          concat({"spans without a timestamp are left out (", std::to_string(without_time), ")"}));
    if (is_partial_ || json_.is_partial())
      warnings.emplace_back("the server that has written it says that it is incomplete");
    return std::move(file_);
  }

  trace_file file_;
  span_builder builder_;
  trace_json_reader json_{builder_, file_.content};
  std::string place_;  // that was read last
  bool is_partial_ = false;
};

result<trace_file> read_trace_source(std::unique_ptr<byte_source> source,
                                     std::optional<trace_id> detailed) try {
  return trace_file_reader(detailed).read(std::move(source));
} catch (const std::bad_alloc&) {
  return error{errc::too_large, "its spans do not fit into the memory; read them in parts"};
}

}  // namespace

result<trace_file> read_trace_file(const std::string& path, std::optional<trace_id> detailed) {
  result<std::unique_ptr<byte_source>> source = ingest::open_file(path, {}, {});
  if (!source) return source.error();
  const std::string name = ingest::name_of_input(path);
  result<trace_file> read = read_trace_source(*std::move(source), detailed);
  if (!read) return error{read.error().code, concat({name, ": ", read.error().text})};
  for (std::string& warning : read->warnings) warning = concat({name, ": ", warning});
  return read;
}

result<trace_file> read_trace_bytes(std::string_view bytes, std::optional<trace_id> detailed) {
  return read_trace_source(ingest::open_memory(as_bytes(bytes)), detailed);
}

}  // namespace troupe::tracing
