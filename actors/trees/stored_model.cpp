#include "actors/trees/stored_model.hpp"

#include <troupe/tables/saved_text.hpp>

#include <uniconv.h>

#include <cerrno>
#include <cstdint>
#include <cstdlib>
#include <memory>
#include <system_error>

#include "actors/trees/ubjson.hpp"

namespace troupe::trees {
namespace {

/// Null for what needs no conversion. A model begins with ASCII, after its mark.
const char* stored_encoding(std::string_view bytes) {
  using namespace std::string_view_literals;
  if (is_ubjson(bytes)) return nullptr;
  if (!tables::check_not_wide(bytes)) return tables::utf8_text(bytes) ? nullptr : "WINDOWS-1252";
  if (bytes.starts_with("\xff\xfe\0\0"sv)) return "UTF-32LE";
  if (bytes.starts_with("\0\0\xfe\xff"sv)) return "UTF-32BE";
  return bytes.starts_with("\xfe\xff") || bytes.starts_with('\0') ? "UTF-16BE" : "UTF-16LE";
}

}  // namespace

std::string migrate_stored_model(std::string_view bytes) {
  const char* const encoding = stored_encoding(bytes);
  if (encoding == nullptr) return std::string(bytes);
  bytes = tables::without_mark(bytes);
  std::size_t size = 0;
  const std::unique_ptr<std::uint8_t, decltype(&std::free)> text(
      u8_conv_from_encoding(encoding, iconveh_question_mark, bytes.data(), bytes.size(), nullptr,
                            nullptr, &size),
      &std::free);
  if (!text) throw std::system_error(errno, std::generic_category(), "converting a stored model");
  return {text.get(), text.get() + size};
}

}  // namespace troupe::trees
