#include "runtime/cli/output.hpp"

#include <algorithm>
#include <cctype>
#include <ostream>

namespace troupe::cli {
namespace {

namespace fs = std::filesystem;

// Returns the file that an input's name stands for: "-" is the standard input.
fs::path file_of(const std::string& input) { return input == "-" ? "/dev/stdin" : input; }

// Resolves symbolic links. Returns the path itself if it does not exist yet.
fs::path resolved(const fs::path& path) {
  std::error_code missing;
  auto found = fs::canonical(path, missing);
  return missing ? path : found;
}

// `output_file` keeps the permissions of an earlier file. Where they let everybody in, a secret needs others.
result<std::unique_ptr<output_file>> open_within_mode(const fs::path& path, unsigned mode) {
  std::error_code failure;
  const fs::file_status earlier = fs::status(path, failure);
  const auto allowed = static_cast<fs::perms>(mode);
  const auto is_public = [](fs::perms all) {
    return (all & fs::perms::others_read) != fs::perms{};
  };
  if (fs::is_regular_file(earlier) && is_public(earlier.permissions()) && !is_public(allowed)) {
    fs::permissions(path, allowed, failure);
    if (failure) return write_error(path, failure.message());
  }
  return output_file::open(path, mode);
}

}  // namespace

result<output> output::open(const std::string& target, const std::vector<std::string>& inputs,
                            console& io, unsigned mode) {
  output out(io, mode);
  if (target.empty() || target == "-") return out;
  std::error_code code;
  const fs::path path(target);
  if (target.back() == '/') fs::create_directories(path, code);
  if (code) return write_error(path, code.message());
  if (fs::is_directory(path, code)) {
    out.folder_ = resolved(path);
    for (const auto& input : inputs) out.used_paths_.insert(resolved(file_of(input)));
    return out;
  }
  if (fs::is_regular_file(path, code)) {
    const auto same_file = std::find_if(inputs.begin(), inputs.end(), [&](const auto& input) {
      return fs::equivalent(path, file_of(input), code);
    });
    if (same_file != inputs.end()) {
      return error{errc::bad_config, "--output " + target + " is the same file as the input " +
                                         *same_file + ": name another one"};
    }
  }
  auto opened = open_within_mode(path, mode);
  if (!opened) return opened.error();
  out.file_ = *std::move(opened);
  return out;
}

fs::path output::unused_path(const std::string& stem, const std::string& extension) {
  const auto plain = file_name_of(stem);
  for (int count = 1;; ++count) {
    auto path = folder_ /
                (count == 1 ? plain + extension : plain + "-" + std::to_string(count) + extension);
    if (used_paths_.insert(resolved(path)).second) return path;
  }
}

std::ostream& output::stream_for(const std::string& stem, const std::string& extension) {
  if (folder_.empty()) return file_ ? file_->stream() : io_->out;
  auto opened = open_within_mode(unused_path(stem, extension), mode_);
  if (!opened) {
    if (!first_error_) first_error_ = opened.error();
    file_.reset();
    return null_stream_;
  }
  file_ = *std::move(opened);
  return file_->stream();
}

error output::flush() {
  if (first_error_) return first_error_;
  if (file_) return file_->flush();
  if (is_folder()) return {};
  io_->out.flush();
  if (io_->out || abandoned()) return {};
  return write_error("the output", "the disk may be full, or the place not writable");
}

void output::end_part() {
  if (!is_folder() || !file_) return;
  auto error = file_->commit();
  if (error && !first_error_) first_error_ = std::move(error);
  file_.reset();
}

error output::close(bool has_results) {
  auto error = flush();
  if (!error && file_ && has_results) error = file_->commit();
  return error;
}

bool output::abandoned() const { return is_stream() && !io_->out; }

error write_whole_file(const fs::path& path, std::string_view content, unsigned mode) {
  const auto file = output_file::open(path, mode);
  if (!file) return file.error();
  (*file)->stream() << content;
  return (*file)->commit();
}

std::string base_name(const std::string& path) {
  return path == "-" ? "stdin" : fs::path(path).filename().string();
}

std::string stem_of(const std::string& path) {
  const auto name = base_name(path);
  return name.substr(0, name.find('.', 1));
}

std::string file_name_of(const std::string& text) {
  std::string out;
  for (const char c : text) {
    const bool is_allowed = std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '-' ||
                            c == '_' || (c == '.' && !out.empty());
    out += is_allowed ? c : '_';
  }
  return out.empty() ? "_" : out;
}

}  // namespace troupe::cli
