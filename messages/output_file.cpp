#include <troupe/support/output_file.hpp>

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

namespace troupe {
namespace {

namespace fs = std::filesystem;

// Creates a new file in the folder of `path`. Returns an empty path and sets errno if that fails.
fs::path create_temporary_file(const fs::path& path, mode_t mode) {
  for (int attempt = 0;; ++attempt) {
    auto temporary_path = path;
    auto name = std::string(".").append(path.filename().string()).append(".");
    name.append(std::to_string(::getpid())).append(".").append(std::to_string(attempt));
    temporary_path.replace_filename(name.append(".part"));
    const int descriptor =
        ::open(temporary_path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
    if (descriptor < 0 && errno == EEXIST) continue;
    if (descriptor < 0) return {};
    ::close(descriptor);
    return temporary_path;
  }
}

}  // namespace

error write_error(const fs::path& path, const std::string& reason) {
  return {errc::bad_config,
          std::string("cannot write ").append(path.string()).append(": ").append(reason)};
}

result<std::unique_ptr<output_file>> output_file::open(const fs::path& path, mode_t mode) {
  std::unique_ptr<output_file> out(new output_file);
  std::error_code error_code;
  // A symbolic link is resolved, so that its target is replaced and not the link itself.
  const auto resolved = fs::canonical(path, error_code);
  out->path_ = error_code ? path : resolved;
  const auto status = fs::status(out->path_, error_code);
  if (!fs::exists(status) || fs::is_regular_file(status)) {
    out->temporary_path_ = create_temporary_file(out->path_, mode);
    if (out->temporary_path_.empty()) return write_error(path, std::strerror(errno));
    if (fs::exists(status)) fs::permissions(out->temporary_path_, status.permissions(), error_code);
  }
  out->stream_.open(out->temporary_path_.empty() ? out->path_ : out->temporary_path_,
                    std::ios::binary);
  if (!out->stream_) return write_error(path, std::strerror(errno));
  return out;
}

output_file::~output_file() {
  std::error_code ignored;
  if (!temporary_path_.empty()) fs::remove(temporary_path_, ignored);
}

error output_file::flush() {
  stream_.flush();
  if (stream_) return {};
  return write_error(path_, "the disk may be full, or the place not writable");
}

error output_file::commit() {
  if (auto error = flush()) return error;
  stream_.close();
  // Network file systems report a failed write only when the file is closed.
  if (!stream_) return write_error(path_, std::strerror(errno));
  if (temporary_path_.empty()) return {};
  std::error_code rename_error;
  fs::rename(temporary_path_, path_, rename_error);
  if (rename_error) return write_error(path_, rename_error.message());
  temporary_path_.clear();
  return {};
}

}  // namespace troupe
