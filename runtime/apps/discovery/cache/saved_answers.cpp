#include "runtime/apps/discovery/cache/saved_answers.hpp"

#include <troupe/support/http_get.hpp>
#include <troupe/support/output_file.hpp>

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <charconv>
#include <cstring>
#include <ctime>
#include <fstream>
#include <memory>
#include <system_error>
#include <utility>

namespace troupe::cache {

namespace {

constexpr std::uint64_t max_page_bytes = page_limit_bytes + page_header_bytes;

content_hash machine_boot_id() {
  std::ifstream file("/proc/sys/kernel/random/boot_id");
  std::string text;
  file >> text;
  std::erase(text, '-');
  content_hash out;
  if (text.size() != 32) return out;  // unknown: only the wall clock is left
  std::from_chars(text.data(), text.data() + 16, out.high, 16);
  std::from_chars(text.data() + 16, text.data() + 32, out.low, 16);
  return out;
}

duration read_clock(clockid_t clock_id) {
  timespec now{};
  clock_gettime(clock_id, &now);
  return std::chrono::seconds(now.tv_sec) + std::chrono::nanoseconds(now.tv_nsec);
}

error page_error(const std::string& name, std::uint64_t offset, std::string_view problem) {
  auto text = name;
  text.append(": the page at offset ").append(std::to_string(offset)).append(" ").append(problem);
  return {errc::bad_input, text};
}

warm_batch final_batch(error error) {
  warm_batch out;
  out.first_error = std::move(error);
  return out;
}

warm_batch unreadable_page(const std::string& name, std::uint64_t offset, decode_error reason) {
  const bool foreign = reason == decode_error::foreign_format;
  auto out = final_batch(page_error(
      name, offset, foreign ? "is none of saved answers, or of another version" : "is damaged"));
  out.rejected.add(foreign ? warm_outcome::foreign_format : warm_outcome::damaged);
  return out;
}

/// Reads the pages of one file, one after another.
class file_page_reader {
 public:
  file_page_reader(std::string path, bool may_be_missing)
      : path_(std::move(path)), may_be_missing_(may_be_missing) {}

  warm_batch next() {
    if (!stream_.is_open()) {
      stream_.open(path_, std::ios::binary);
      if (!stream_) return open_failed(errno);
    }
    const auto header_bytes = read(page_header_bytes);
    if (stream_.bad()) return final_batch(page_error(path_, offset_, "cannot be read"));
    if (header_bytes.empty() && !has_next_page_) return final_batch({});
    if (header_bytes.empty()) return truncated();
    const auto decoded = read_page_header(header_bytes);
    if (const auto* reason = std::get_if<decode_error>(&decoded)) {
      return unreadable_page(path_, offset_, *reason);
    }
    const auto& header = std::get<page_header>(decoded);
    const auto body = read(header.body_bytes);
    auto out = read_page_body(header, body, elapsed_since(header.written, stamp_now()),
                              {path_, offset_, entries_});
    offset_ += page_header_bytes + body.size();
    entries_ += header.entries;
    has_next_page_ = header.next != 0;
    // If the page is complete, the next call finds out whether the file ends here.
    out.last = body.size() < header.body_bytes;
    return out;
  }

 private:
  std::string read(std::size_t bytes) {
    std::string out(bytes, '\0');
    stream_.read(out.data(), static_cast<std::streamsize>(bytes));
    out.resize(static_cast<std::size_t>(stream_.gcount()));
    return out;
  }

  [[nodiscard]] warm_batch open_failed(int error_number) const {
    if (error_number == ENOENT && may_be_missing_) return {};
    auto text = std::string("cache.warm_from: ").append(path_).append(" cannot be read: ");
    return final_batch(
        {errc::bad_input, text.append(std::generic_category().message(error_number))});
  }

  [[nodiscard]] warm_batch truncated() const {
    auto out =
        final_batch(page_error(path_, offset_,
                               offset_ == 0 ? "is missing: the file is empty"
                                            : "is missing: the file breaks off before its last"));
    out.rejected.add(warm_outcome::damaged);
    return out;
  }

  std::string path_;
  bool may_be_missing_;
  std::ifstream stream_;
  std::uint64_t offset_ = 0;
  std::uint64_t entries_ = 0;
  bool has_next_page_ = true;  // the last page announced another one
};

/// Reads the cache of one node, page by page.
class node_page_reader {
 public:
  node_page_reader(std::string url, std::string token, duration timeout)
      : url_(url), token_(std::move(token)), timeout_(timeout), pages_(std::move(url)) {}

  warm_batch next() {
    const auto start_time = read_clock(CLOCK_BOOTTIME);
    const auto response =
        http::http_get(page_url(url_, pages_.next_from()), token_, {timeout_, max_page_bytes});
    if (!response) return final_batch(response.error());
    return pages_.read(*response, read_clock(CLOCK_BOOTTIME) - start_time);
  }

 private:
  std::string url_;
  std::string token_;
  duration timeout_;
  page_sequence pages_;
};

template <class Reader>
warm_source make_source(std::shared_ptr<Reader> reader) {
  return [reader = std::move(reader)](const std::function<void(warm_batch)>& deliver) {
    deliver(reader->next());
  };
}

}  // namespace

warm_batch page_sequence::read(std::string_view page, duration request_time) {
  const auto decoded = read_page_header(page);
  if (const auto* reason = std::get_if<decode_error>(&decoded))
    return unreadable_page(node_, offset_, *reason);
  const auto& header = std::get<page_header>(decoded);
  auto out = read_page_body(header, page.substr(page_header_bytes), request_time,
                            {node_, offset_, entries_});
  if (header.next != 0 && header.next <= from_) {
    out.last = true;
    if (!out.first_error)
      out.first_error = page_error(node_, offset_, "is followed by an earlier one");
  }
  offset_ += page.size();
  entries_ += header.entries;
  from_ = header.next;
  return out;
}

cache::page_stamp stamp_now() {
  static const auto boot = machine_boot_id();
  return {boot, read_clock(CLOCK_BOOTTIME), read_clock(CLOCK_REALTIME)};
}

warm_source warm_from_file(std::string path, bool may_be_missing) {
  return make_source(std::make_shared<file_page_reader>(std::move(path), may_be_missing));
}

warm_source warm_from_node(std::string url, std::string token, duration timeout) {
  return make_source(std::make_shared<node_page_reader>(std::move(url), std::move(token), timeout));
}

std::string page_url(std::string node, std::uint64_t from) {
  while (node.ends_with('/')) node.pop_back();
  return node.append("/v1/cache/entries?from=").append(std::to_string(from));
}

result<saved_totals> save_answers(
    const std::filesystem::path& file,
    const std::function<result<std::string>(std::uint64_t from)>& fetch_page) {
  // The file may contain data from the traffic, so only its owner may read it.
  auto opened = output_file::open(file, 0600);
  if (!opened) return opened.error();
  auto& out = **opened;
  saved_totals totals;
  std::uint64_t from = 0;
  do {
    const auto response = fetch_page(from);
    if (!response) return response.error();
    const auto& bytes = *response;
    const auto decoded = read_page_header(bytes);
    const auto* header = std::get_if<page_header>(&decoded);
    if (header == nullptr || header->body_bytes != bytes.size() - page_header_bytes ||
        (header->next != 0 && header->next <= from)) {
      return error{errc::bad_input,
                   "what came is no page of a cache; is it another version of the program?"};
    }
    out.stream() << bytes;
    if (auto error = out.flush()) return error;
    totals.entries += header->entries;
    totals.bytes += bytes.size();
    from = header->next;
  } while (from != 0);
  if (auto error = out.commit()) return error;
  return totals;
}

}  // namespace troupe::cache
