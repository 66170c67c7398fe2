#include "actors/apps/discovery/pipeline/grammar/grammar_model.hpp"

#include <troupe/support/hex.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <xxhash.h>

#include <cmath>
#include <fstream>
#include <optional>
#include <utility>

#include "actors/apps/discovery/pipeline/grammar/predictor.hpp"

namespace troupe::grammar {

namespace {

constexpr std::string_view layout_prefix = "troupe grammar model ";
constexpr std::string_view name_prefix = "name ";
constexpr std::string_view fields_prefix = "fields ";
constexpr std::string_view weight_prefix = "weights ";
constexpr std::string_view hash_prefix = "xxh3 ";
constexpr std::size_t max_name_bytes = 100;

std::string hash_of(std::string_view text) {
  return hex_number(XXH3_64bits(text.data(), text.size()), 16);
}

/// Reads the text line by line. `rejection` says what is wrong with the last line read.
class line_reader {
 public:
  explicit line_reader(std::string_view text) : text_(text) {}

  /// Returns the next line without `prefix`. If there is no such line, returns `nullopt` and sets
  /// `rejection`.
  std::optional<std::string_view> read_after(std::string_view prefix) {
    ++line_number_;
    const auto end = text_.find('\n', offset_);
    const auto line = text_.substr(offset_, end == std::string_view::npos ? end : end - offset_);
    if (end == std::string_view::npos || !line.starts_with(prefix)) {
      reject(std::string("expected \"").append(prefix).append("...\", and the end of the line"));
      return std::nullopt;
    }
    offset_ = end + 1;
    return line.substr(prefix.size());
  }

  void reject(std::string_view reason) {
    rejection_ = {errc::bad_input, "grammar model, line " + std::to_string(line_number_) + ": "};
    rejection_.text.append(reason);
  }

  [[nodiscard]] bool continues_with(std::string_view prefix) const {
    return text_.substr(offset_).starts_with(prefix);
  }
  [[nodiscard]] std::size_t offset() const { return offset_; }
  [[nodiscard]] bool at_end() const { return offset_ == text_.size(); }
  [[nodiscard]] const error& rejection() const { return rejection_; }

 private:
  std::string_view text_;
  std::size_t offset_ = 0;
  std::size_t line_number_ = 0;
  error rejection_;
};

bool read_head(line_reader& reader, std::string& name) {
  const auto layout = reader.read_after(layout_prefix);
  if (!layout) return false;
  const auto supported = std::to_string(grammar_model_layout);
  if (*layout != supported) {
    reader.reject(std::string("layout ").append(*layout).append(
        ", this program reads " + supported + ": train the model again"));
    return false;
  }
  const auto named = reader.read_after(name_prefix);
  if (!named) return false;
  if (!is_model_name(*named)) {
    reader.reject("a name has 1 to " + std::to_string(max_name_bytes) + " bytes");
    return false;
  }
  name = *named;
  return true;
}

/// Removes the first word and the space behind it from `text`, and returns the word.
std::string_view take_word(std::string_view& text) {
  const auto word = text.substr(0, text.find(' '));
  text.remove_prefix(std::min(word.size() + 1, text.size()));
  return word;
}

bool read_network(line_reader& reader, std::string_view prefix, network& net) {
  auto text = reader.read_after(prefix);
  if (!text) return false;
  net.channels = parse_number<std::uint8_t>(take_word(*text)).value_or(0);
  net.layers = parse_number<std::uint8_t>(*text).value_or(0);
  if (net.channels == 0 || net.layers == 0) {
    reader.reject("expected the numbers of channels and layers, each 1 to 255");
    return false;
  }
  text = reader.read_after(weight_prefix);
  if (!text) return false;
  while (!text->empty()) {
    const auto word = take_word(*text);
    const auto weight = parse_number<float>(word);
    if (!weight || !(std::abs(*weight) <= max_weight)) {
      reader.reject(concat({"\"", word.substr(0, 20), "\" is no number between -",
                            exact_number(max_weight), " and ", exact_number(max_weight)}));
      return false;
    }
    net.weights.push_back(*weight);
  }
  if (net.weights.size() == net.weight_count()) return true;
  reader.reject(
      concat({"there are ", ratio_text(net.weights.size(), net.weight_count()), " weights"}));
  return false;
}

std::string network_text(std::string_view prefix, const network& net) {
  const auto shortest = [](float weight) {
    std::array<char, 32> digits{};
    return std::string(digits.data(),
                       std::to_chars(digits.data(), digits.data() + digits.size(), weight).ptr);
  };
  return concat({prefix, std::to_string(net.channels), " ", std::to_string(net.layers), "\n",
                 weight_prefix, join(net.weights, " ", shortest), "\n"});
}

bool read_hash(line_reader& reader, std::string_view hashed_text) {
  const auto hash = reader.read_after(hash_prefix);
  if (!hash) return false;
  const bool same = *hash == hash_of(hashed_text);
  if (!same) reader.reject("damaged: the lines above do not have this hash");
  return same;
}

}  // namespace

bool is_model_name(std::string_view text) {
  return !text.empty() && text.size() <= max_name_bytes &&
         text.find('\n') == std::string_view::npos;
}

std::string encode_grammar_model(const grammar_model& model) {
  std::string out(layout_prefix);
  out.append(std::to_string(grammar_model_layout)).append("\n");
  out.append(name_prefix).append(model.name).append("\n");
  out.append(network_text("keywords ", model.keywords));
  for (const auto& net : model.fields) out.append(network_text(fields_prefix, net));
  const auto hash = hash_of(out);
  return out.append(hash_prefix).append(hash).append("\n");
}

result<grammar_model> decode_grammar_model(std::string_view text) {
  line_reader reader(text);
  grammar_model out{{}, {.inputs = feature_count<keyword_evidence>, .outputs = 1}, {}};
  if (!read_head(reader, out.name) || !read_network(reader, "keywords ", out.keywords))
    return reader.rejection();
  do {
    out.fields.push_back(
        {.inputs = feature_count<column_evidence>, .outputs = feature_count<column_prediction>});
    if (!read_network(reader, fields_prefix, out.fields.back())) return reader.rejection();
  } while (reader.continues_with(fields_prefix));
  if (!read_hash(reader, text.substr(0, reader.offset()))) return reader.rejection();
  if (!reader.at_end()) {
    reader.reject("there are bytes behind this last line");
    return reader.rejection();
  }
  return out;
}

result<grammar_model> load_grammar_model(const std::string& path) {
  std::ifstream in(path, std::ios::binary);
  if (!in) return error{errc::bad_config, path + ": cannot open the grammar model"};
  std::string text(grammar_model_limit_bytes + 1, '\0');
  in.read(text.data(), static_cast<std::streamsize>(text.size()));
  if (in.bad()) return error{errc::bad_config, path + ": cannot read the grammar model"};
  text.resize(static_cast<std::size_t>(in.gcount()));
  if (text.size() > grammar_model_limit_bytes) {
    return error{errc::too_large, path + ": more than " +
                                      std::to_string(grammar_model_limit_bytes) +
                                      " bytes are too many for a grammar model"};
  }
  auto read = decode_grammar_model(text);
  if (!read) read.error().text.insert(0, path + ": ");
  return read;
}

}  // namespace troupe::grammar
