#include "actors/modules/serving/model_data.hpp"

#include <troupe/support/text.hpp>

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>

namespace troupe::serving {
namespace {

using namespace std::string_view_literals;

constexpr std::string_view array_magic = "\x93NUMPY";

std::string_view bytes_from(std::string_view bytes, std::uint64_t offset) {
  return bytes.substr(std::min<std::uint64_t>(offset, bytes.size()));
}

// Little-endian. Bytes behind the end count as zeros.
std::uint64_t number_from(std::string_view bytes, std::uint64_t offset, std::size_t width) {
  std::uint64_t number = 0;
  unsigned shift = 0;
  for (const std::uint8_t byte : as_bytes(bytes_from(bytes, offset).substr(0, width))) {
    number |= std::uint64_t{byte} << shift;
    shift += 8;
  }
  return number;
}

bool is_one_of(char letter, std::string_view letters) {
  return letters.find(letter) != std::string_view::npos;
}

// The bytes that follow an opcode of a pickle, as the module `pickletools` lists them. It is more than
// `rest` has if they are cut, or if there is no such opcode.
std::uint64_t operand_bytes(char opcode, std::string_view rest) {
  constexpr std::uint64_t invalid = std::uint64_t{1} << 62U;
  const auto line_end = [&](std::uint64_t offset) {
    return std::min<std::uint64_t>(rest.find('\n', offset), invalid) + 1;
  };
  if (is_one_of(opcode,
                "(.012NQRabd}el]ost)u\x81\x85\x86\x87\x88\x89\x8f\x90\x91\x92\x93\x94\x97\x98"))
    return 0;
  if (is_one_of(opcode, "Khq\x80\x82")) return 1;
  if (is_one_of(opcode, "M\x83")) return 2;
  if (is_one_of(opcode, "Jjr\x84")) return 4;
  if (is_one_of(opcode, "G\x95")) return 8;
  if (is_one_of(opcode, "FILPSVgp")) return line_end(0);
  if (is_one_of(opcode, "ci")) return line_end(line_end(0));
  if (is_one_of(opcode, "UC\x8a\x8c")) return 1 + number_from(rest, 0, 1);
  if (is_one_of(opcode, "TXB\x8b")) return 4 + number_from(rest, 0, 4);
  if (is_one_of(opcode, "\x8d\x8e\x96")) return 8 + std::min(number_from(rest, 0, 8), invalid);
  return invalid;
}

struct pickle_stack {
  /// Whether the file is a pickle, if this opcode decides that.
  std::optional<bool> follow(char opcode, std::string_view operand, bool is_last) {
    if (opcode == '.' && (has_import || values == 0 || is_last)) return values > 0;
    if (is_one_of(opcode, "io")) return has_mark;
    const bool calls = is_one_of(opcode, "Rb\x81\x92");
    const bool is_word = begins_word(opcode, operand);
    if (calls && has_import && values >= 2 && !is_word) return true;
    if (!has_mark && is_one_of(opcode, "deltu")) return false;  // Python stops there.
    if (values == 0 && !has_mark && is_one_of(opcode, "012Rabs")) return false;
    has_import = has_import || is_one_of(opcode, "c\x82\x83\x84\x93");
    has_mark = has_mark || opcode == '(';
    if (!calls && !is_one_of(opcode, "(.01aepqrsu\x80\x90\x94")) ++values;
    return std::nullopt;
  }

  // The lines "cat", "dog", "cow", "horse" and "bird" read as two imports and BUILD. One BUILD after
  // nothing but plain words has no text or tuple of its own to pass.
  bool begins_word(char opcode, std::string_view operand) {
    if (!has_only_names) return false;
    has_only_names =
        is_one_of(opcode, "cgp") && operand.find_first_of("._") == std::string_view::npos;
    return opcode == 'b';
  }

  bool has_only_names = true;
  bool has_import = false;
  bool has_mark = false;
  std::size_t values = 0;
};

// The old protocols have no magic, and a pickle runs before its end is read. So this follows the opcodes until
// one would call something, or would return a value at the end of the file. Several pickles may follow each other.
bool is_pickle(std::string_view rest) {
  for (pickle_stack stack; !rest.empty();) {
    const char opcode = rest.front();
    const std::uint64_t size = operand_bytes(opcode, rest.substr(1));
    if (size >= rest.size()) return false;
    // Python may skip the end of a frame, and would then see other opcodes than this loop.
    if (opcode == '\x95') return number_from(rest, 1, 8) < rest.size();
    const std::string_view operand = rest.substr(1, size);
    rest.remove_prefix(1 + size);
    if (const std::optional<bool> verdict = stack.follow(opcode, operand, rest.empty()))
      return *verdict;
  }
  return false;
}

// NumPy pickles an array of objects. Its header is a literal of Python, which has many ways to name that type.
// So only the header that numpy.save writes for numbers, texts and times passes.
bool is_plain_array(std::string_view bytes) {
  if (!bytes.starts_with(array_magic)) return false;
  const std::size_t width = number_from(bytes, 6, 1) == 1 ? 2 : 4;
  std::string_view rest = bytes_from(bytes, 8 + width).substr(0, number_from(bytes, 8, width));
  const auto take = [&rest](std::string_view text) {
    const bool is_next = rest.starts_with(text);
    if (is_next) rest.remove_prefix(text.size());
    return is_next;
  };
  if (!take("{'descr': '") || rest.size() < 2 || !is_one_of(rest[0], "<>|") ||
      !is_one_of(rest[1], "biufcSUVmM"))
    return false;
  rest = bytes_from(rest, rest.find_first_not_of("0123456789[]YMWDhmsunpfa", 2));
  return take("', 'fortran_order': ") && (take("False") || take("True")) && take(", 'shape': (") &&
         rest.find_first_not_of("0123456789L,)} \n") == std::string_view::npos;
}

// What numpy.savez writes: a ZIP whose directory lists only plain arrays, without compression.
bool is_zip_of_arrays(std::string_view bytes) {
  constexpr std::size_t end_bytes = 22;
  constexpr std::size_t max_arrays = 4096;
  if (bytes.size() < end_bytes) return false;
  const std::size_t end = bytes.size() - end_bytes;
  std::uint64_t entry = number_from(bytes, end + 16, 4);
  if (!bytes.substr(end).starts_with("PK\5\6") || entry + number_from(bytes, end + 12, 4) != end)
    return false;
  // A locator of ZIP64 would lead a reader to another directory.
  if (bytes_from(bytes, end - 20).starts_with("PK\6\7")) return false;
  for (std::size_t count = 0; entry < end && count < max_arrays; ++count) {
    const std::uint64_t local = number_from(bytes, entry + 42, 4);
    const std::uint64_t name_bytes = number_from(bytes, entry + 28, 2);
    const std::uint64_t data =
        local + 30 + number_from(bytes, local + 26, 2) + number_from(bytes, local + 28, 2);
    if (number_from(bytes, entry + 10, 2) != 0 ||
        !bytes_from(bytes, entry + 46).substr(0, name_bytes).ends_with(".npy") ||
        !is_plain_array(bytes_from(bytes, data).substr(0, number_from(bytes, entry + 20, 4))))
      return false;
    entry +=
        46 + name_bytes + number_from(bytes, entry + 30, 2) + number_from(bytes, entry + 32, 2);
  }
  return entry == end;
}

// gzip, bzip2, xz, lzma, LZ4, Zstandard, the old format of joblib, zlib and tar.
bool is_archive(std::string_view bytes) {
  constexpr std::array magics{
      "\x1f\x8b"sv, "BZh"sv,   "\xfd\x37zXZ"sv, "]\0"sv,   "\x04\x22M\x18"sv, "\x28\xb5\x2f\xfd"sv,
      "ZF"sv,       "x\x01"sv, "x^"sv,          "x\x9c"sv, "x\xda"sv};
  // A file of safetensors begins with a length, which is a multiple of 8 and can look like zlib.
  if (number_from(bytes, 0, 1) % 8 == 0 && number_from(bytes, 3, 5) == 0 &&
      bytes_from(bytes, 8).starts_with("{\""))
    return false;
  return bytes_from(bytes, 257).starts_with("ustar\0"sv) ||
         bytes_from(bytes, 257).starts_with("ustar  \0"sv) ||
         std::ranges::any_of(magics,
                             [&](std::string_view magic) { return bytes.starts_with(magic); });
}

// A block of the user may come first. Its size is a power of two from 512 on.
bool is_hdf5(std::string_view bytes) {
  for (std::size_t offset = 0; offset < bytes.size(); offset = offset == 0 ? 512 : 2 * offset) {
    if (bytes.substr(offset).starts_with("\x89HDF\r\n")) return true;
  }
  return false;
}

bool has_name_of_code(std::string_view name) {
  constexpr std::array endings{".py"sv,     ".pyc"sv,    ".pyw"sv,  ".so"sv, ".sh"sv,  ".pkl"sv,
                               ".pickle"sv, ".joblib"sv, ".dill"sv, ".pt"sv, ".pth"sv, ".ckpt"sv};
  return std::ranges::any_of(endings, [ending = bytes_from(name, name.rfind('.'))](auto known) {
    return equal_ignoring_case(ending, known);
  });
}

// Empty for data.
std::string_view kind_of_code(std::string_view name, std::string_view bytes) {
  if (is_pickle(bytes)) return "is a pickle, which runs code when it is loaded";
  if (bytes.starts_with(array_magic) && !is_plain_array(bytes))
    return "is no plain array of numbers or texts, and may hold a pickle";
  if ((bytes.starts_with("PK\3\4") || bytes.starts_with("PK\5\6")) && !is_zip_of_arrays(bytes))
    return "is a ZIP with more than uncompressed arrays, and may hold a pickle as those of PyTorch "
           "do";
  if (is_archive(bytes)) return "is compressed or an archive, and may hold a pickle";
  if (is_hdf5(bytes)) return "is HDF5, in which Keras also keeps code";
  if (bytes.starts_with("\177ELF") || bytes.starts_with("#!")) return "is a program";
  return has_name_of_code(name) ? "has the name of code or of a pickle" : "";
}

}  // namespace

error check_is_data(std::string_view name, std::string_view bytes) {
  const std::string_view kind = kind_of_code(name, bytes);
  if (kind.empty()) return {};
  return {errc::bad_input,
          concat({name, " ", kind,
                  ". The registry brings only data: save the model as ONNX, safetensors, JSON, or "
                  "with numpy.savez"})};
}

}  // namespace troupe::serving
