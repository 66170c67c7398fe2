#include "tests/structure/source_tree.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <fstream>
#include <iterator>

namespace troupe::structure {
namespace {

constexpr std::size_t size_limit_bytes = 1U << 20U;

bool is_word(char c) { return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '_'; }

/// Replaces comments and literals of a C++ text by spaces. Line breaks stay.
///
///   code  -- //      -->  line comment   -- line break  -->  code
///   code  -- /*      -->  block comment  -- */          -->  code
///   code  -- " or '  -->  literal        -- same quote  -->  code
///   code  -- R"x(    -->  raw string     -- )x"        -->  code
class literal_blanker {
 public:
  explicit literal_blanker(std::string_view text) : text_(text), out_(text) {}

  std::string run() {
    while (position_ < text_.size()) step();
    return std::move(out_);
  }

 private:
  void step() {
    const auto rest = text_.substr(position_);
    if (rest.starts_with("//")) return blank_to(text_.find('\n', position_));
    if (rest.starts_with("/*")) return blank_past(text_.find("*/", position_ + 2), 2);
    if (rest.starts_with("R\"") && !after_word()) return raw_string();
    // A quote inside a number (10'000) does not begin a literal.
    if (rest.front() == '"' || (rest.front() == '\'' && !after_word()))
      return literal(rest.front());
    ++position_;
  }

  [[nodiscard]] bool after_word() const { return position_ > 0 && is_word(text_[position_ - 1]); }

  void raw_string() {
    const auto open = text_.find('(', position_);
    if (open == std::string_view::npos) return blank_to(open);
    std::string close(1, ')');
    close.append(text_.substr(position_ + 2, open - position_ - 2)).append(1, '"');
    blank_past(text_.find(close, open), close.size());
  }

  void literal(char quote) {
    auto end = position_ + 1;
    while (end < text_.size() && text_[end] != quote && text_[end] != '\n')
      end += text_[end] == '\\' ? 2U : 1U;
    blank_past(end, 1);
  }

  void blank_past(std::size_t end, std::size_t tail) {
    blank_to(end == std::string_view::npos ? end : end + tail);
  }

  void blank_to(std::size_t end) {
    for (end = std::min(end, text_.size()); position_ < end; ++position_) {
      if (text_[position_] != '\n') out_[position_] = ' ';
    }
  }

  std::string_view text_;
  std::string out_;
  std::size_t position_ = 0;
};

std::vector<std::string> split_lines(std::string_view text) {
  std::vector<std::string> lines;
  while (!text.empty()) {
    const auto end = std::min(text.find('\n'), text.size());
    lines.emplace_back(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return lines;
}

bool is_ignored(const std::string& name) {
  constexpr std::array names{"build", ".git", "node_modules", "__pycache__"};
  return std::ranges::find(names, name) != names.end();
}

}  // namespace

bool is_cpp(std::string_view path) { return path.ends_with(".hpp") || path.ends_with(".cpp"); }

source_lines to_lines(std::string_view path, std::string_view text) {
  const auto texts = split_lines(text);
  const auto codes = is_cpp(path) ? split_lines(literal_blanker(text).run()) : texts;
  source_lines lines;
  for (std::size_t i = 0; i < texts.size(); ++i) lines.push_back({texts[i], codes[i]});
  return lines;
}

std::vector<include_line> includes_of(const source_lines& lines) {
  std::vector<include_line> found;
  for (std::size_t i = 0; i < lines.size(); ++i) {
    const auto& text = lines[i].text;
    if (!lines[i].code.starts_with("#include")) continue;
    const auto open = text.find_first_of("\"<");
    if (open == std::string::npos) continue;
    const auto close = text.find(text[open] == '<' ? '>' : '"', open + 1);
    if (close == std::string::npos) continue;
    found.push_back({text.substr(open + 1, close - open - 1), text[open] == '"', i + 1});
  }
  return found;
}

source_tree read_tree(const std::filesystem::path& root) {
  namespace fs = std::filesystem;
  source_tree tree;
  for (auto entry = fs::recursive_directory_iterator(root);
       entry != fs::recursive_directory_iterator(); ++entry) {
    // The files of released commits never change.
    const bool is_released =
        entry->is_directory() && entry->path().parent_path().filename() == "released";
    if (is_released || is_ignored(entry->path().filename().string())) {
      entry.disable_recursion_pending();
      continue;
    }
    if (!entry->is_regular_file() || entry->file_size() > size_limit_bytes) continue;
    std::ifstream file(entry->path(), std::ios::binary);
    const std::string text{std::istreambuf_iterator<char>(file), {}};
    if (text.find('\0') != std::string::npos) continue;  // a binary file
    const auto path = fs::relative(entry->path(), root).generic_string();
    tree.emplace(path, to_lines(path, text));
  }
  return tree;
}

}  // namespace troupe::structure
