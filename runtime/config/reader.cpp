#include "runtime/config/reader.hpp"

#include <troupe/support/setting_text.hpp>
#include <troupe/support/text.hpp>
#include <troupe/tables/saved_text.hpp>
#include "runtime/config/objectives.hpp"
#include "runtime/config/service_keys.hpp"
#include "runtime/config/yaml_advice.hpp"

#include <yaml-cpp/emitter.h>
#include <yaml-cpp/eventhandler.h>
#include <yaml-cpp/exceptions.h>
#include <yaml-cpp/parser.h>

#include <map>
#include <optional>
#include <sstream>
#include <utility>

namespace troupe {
namespace {

/// Thrown by the event handler to stop the parser at the first error. `read_settings` catches it.
struct rejection {
  std::size_t line;
  std::string reason;
};

std::size_t line_of(const YAML::Mark& mark) {
  return mark.line < 0 ? 0 : static_cast<std::size_t>(mark.line) + 1;
}

/// Collects settings from the events of the YAML parser. No tree is built, so deep nesting and
/// aliases in a malicious file cost neither time nor memory.
class collector final : public YAML::EventHandler {
 public:
  std::vector<written_setting> settings;
  std::function<bool(std::string_view)> takes_collection;
  written_collection collection;  // the last one

  /// The document is then the value of one key.
  void expect_only_a_collection() {
    takes_collection = [](std::string_view) { return true; };
    depth_ = 2;
    section_ = key_ = "";
  }

  void OnDocumentStart(const YAML::Mark& mark) override {
    if (++documents_ > 1) throw rejection{line_of(mark), "a second document begins"};
  }
  void OnDocumentEnd() override {}
  void OnMapEnd() override {
    if (record_) return end_record();
    if (in_collection_) return end_collection();
    field_.reset();
    if (--depth_ < 2) section_.reset();
    key_.reset();
  }
  void OnSequenceEnd() override {
    if (!field_list_) return end_collection();
    const std::string joined = join(*field_list_, ", ");
    field_list_.reset();
    take_element(collection_mark_, joined);
  }

  void OnNull(const YAML::Mark& mark, YAML::anchor_t /*anchor*/) override {
    if (in_collection_) throw rejection{line_of(mark), key_prefix() + "a value is missing"};
    if (depth_ == 0) return;                               // a file of comments only
    if (depth_ == 1 && section_) return section_.reset();  // a section without keys
    if ((depth_ == 2 && key_) || field_) throw rejection{key_line_, name() + " has no value"};
    throw rejection{line_of(mark), "a key is missing"};
  }
  void OnAlias(const YAML::Mark& mark, YAML::anchor_t /*anchor*/) override {
    throw rejection{line_of(mark), "aliases (*name) are not part of a configuration"};
  }
  void OnSequenceStart(const YAML::Mark& mark, const std::string& /*tag*/,
                       YAML::anchor_t /*anchor*/, YAML::EmitterStyle::value /*style*/) override {
    if (begin_collection(mark, false)) return;
    throw rejection{line_of(mark), key_prefix() + "a list stands where a value belongs"};
  }
  void OnMapStart(const YAML::Mark& mark, const std::string& /*tag*/, YAML::anchor_t /*anchor*/,
                  YAML::EmitterStyle::value /*style*/) override {
    if (begin_collection(mark, true)) return;
    if (depth_ == 1 && !section_) throw rejection{line_of(mark), "a mapping stands as a key"};
    if (depth_ == 2 && !key_)
      throw rejection{line_of(mark), key_prefix() + "a mapping stands as a key"};
    if (depth_ == 3 || (depth_ == 2 && !has_fields()))
      throw rejection{line_of(mark), key_prefix() + "a mapping stands where a value belongs"};
    ++depth_;
  }
  void OnScalar(const YAML::Mark& mark, const std::string& /*tag*/, YAML::anchor_t /*anchor*/,
                const std::string& value) override {
    if (in_collection_) return take_element(mark, value);
    switch (depth_) {
      case 0:
        throw rejection{line_of(mark), "expected sections, found the text " + in_quotes(value)};
      case 1: return take_section(mark, value);
      case 2: return take_key(mark, value);
      default: return take_field(mark, value);
    }
  }

 private:
  bool begin_collection(const YAML::Mark& mark, bool is_map) {
    if (in_collection_) return begin_nested(mark, is_map);
    if (depth_ != 2 || !key_ || has_fields() || !takes_collection || !takes_collection(name()))
      return false;
    collection = {.is_map = is_map};
    collection_mark_ = mark;
    return in_collection_ = true;
  }

  // An entry of a map may have fields, which become the entries "name.field". The value of a field may be a
  // list, which becomes one text with commas.
  bool begin_nested(const YAML::Mark& mark, bool is_map) {
    if (!field_ || field_list_ || is_map == record_.has_value())
      throw rejection{line_of(mark), key_prefix() + "a list or a map holds only single values"};
    if (is_map) {
      record_ = std::exchange(field_, std::nullopt);
      values_before_record_ = collection.values.size();
    } else {
      field_list_.emplace();
    }
    return true;
  }

  void end_record() {
    field_ = std::exchange(record_, std::nullopt);
    if (collection.values.size() == values_before_record_)
      throw rejection{key_line_, key_prefix() + "it has no fields"};
    field_.reset();
  }

  void take_element(const YAML::Mark& mark, const std::string& value) {
    if (field_list_) return field_list_->push_back(value);
    if (collection.is_map && !field_)
      return begin(field_, mark, record_ ? concat({*record_, ".", value}) : value);
    if (collection.values.size() >= config_text_limit::settings)
      throw rejection{line_of(mark), key_prefix() + "more than 4096 values"};
    collection.values.emplace_back(field_.value_or(""), value);
    field_.reset();
  }

  void end_collection() {
    in_collection_ = false;
    take_value(key_, collection_mark_, to_string(collection));
  }

  void take_section(const YAML::Mark& mark, const std::string& value) {
    if (section_) {
      throw rejection{line_of(mark), "section " + in_quotes(*section_) +
                                         " needs keys below it, found the text " +
                                         in_quotes(value)};
    }
    section_ = value;
    reject_duplicate(value, mark, "section ");
  }

  void take_key(const YAML::Mark& mark, const std::string& value) {
    if (!key_) return begin(key_, mark, value);
    if (has_fields()) {
      throw rejection{line_of(mark), in_quotes(name()) + " needs fields below it, found the text " +
                                         in_quotes(value)};
    }
    take_value(key_, mark, value);
  }

  void take_field(const YAML::Mark& mark, const std::string& value) {
    if (!field_) return begin(field_, mark, value);
    take_value(field_, mark, value);
  }

  void begin(std::optional<std::string>& level, const YAML::Mark& mark, const std::string& value) {
    level = value;
    key_line_ = line_of(mark);
    reject_duplicate(name(), mark, "key ");
  }

  void take_value(std::optional<std::string>& level, const YAML::Mark& mark,
                  const std::string& value) {
    if (settings.size() >= config_text_limit::settings) {
      throw rejection{line_of(mark), "more than 4096 keys"};
    }
    settings.push_back({name(), value, line_of(mark)});
    level.reset();
  }

  void reject_duplicate(const std::string& word, const YAML::Mark& mark, std::string_view kind) {
    const auto [entry, is_new] = seen_.emplace(word, line_of(mark));
    if (is_new) return;
    throw rejection{line_of(mark), std::string(kind) + in_quotes(word) +
                                       " stands twice, first in line " +
                                       std::to_string(entry->second)};
  }

  /// Whether the keys of the current section are mappings of fields to values.
  [[nodiscard]] bool has_fields() const {
    return *section_ == objectives_section || *section_ == services_section;
  }
  [[nodiscard]] std::string name() const {
    if (section_->empty() && key_->empty()) return field_.value_or("");
    return *section_ + "." + *key_ + (field_ ? "." + *field_ : "");
  }
  [[nodiscard]] std::string key_prefix() const {
    if (section_ && key_ && name().empty()) return "";
    if (section_ && key_) return in_quotes(name()) + ": ";
    return section_ ? in_quotes(*section_) + ": " : "";
  }

  int documents_ = 0;
  int depth_ = 0;
  std::optional<std::string> section_;
  std::optional<std::string> key_;
  std::optional<std::string> field_;  // in the sections `objectives` and `services`, and in a map
  bool in_collection_ = false;
  std::optional<std::string> record_;  // the entry of a map whose fields are being read
  std::size_t values_before_record_ = 0;
  std::optional<std::vector<std::string>> field_list_;
  YAML::Mark collection_mark_;
  std::size_t key_line_ = 0;
  std::map<std::string, std::size_t> seen_;
};

error config_error(const std::string& name, std::size_t line, const std::string& reason) {
  const auto location = line == 0 ? name : name + ":" + std::to_string(line);
  return {errc::bad_config, location + ": " + reason};
}

error parse(std::string_view text, const std::string& name, collector& events) {
  if (text.size() > config_text_limit::bytes) {
    return config_error(name, 0,
                        "larger than 256KiB, the size limit: this is not a configuration file");
  }
  if (const auto zero = text.find('\0');
      zero != std::string_view::npos && !tables::check_not_wide(text)) {
    return config_error(
        name, 0, "has a zero byte at offset " + std::to_string(zero) + ": this is not a text file");
  }
  const auto decoded = tables::decode_text(text);
  if (!decoded) return config_error(name, 0, decoded.error().text);
  try {
    std::istringstream stream(*decoded);
    YAML::Parser parser(stream);
    while (parser.HandleNextDocument(events)) {
    }
    return {};
  } catch (const rejection& rejected) {
    return config_error(name, rejected.line,
                        concat({rejected.reason, yaml_advice(*decoded, rejected.line)}));
  } catch (const YAML::Exception& error) {
    return config_error(
        name, line_of(error.mark),
        concat({"not valid YAML: ", error.msg, yaml_advice(*decoded, line_of(error.mark))}));
  } catch (const std::exception& error) {
    return config_error(name, 0, std::string("cannot be read as YAML: ") + error.what());
  }
}

}  // namespace

result<std::vector<written_setting>> read_settings(
    std::string_view text, const std::string& name,
    const std::function<bool(std::string_view)>& takes_collection) {
  collector events;
  events.takes_collection = takes_collection;
  if (auto problem = parse(text, name, events)) return problem;
  return std::move(events.settings);
}

result<written_collection> read_collection(std::string_view text) {
  collector events;
  events.expect_only_a_collection();
  if (auto problem = parse(text, "the value", events)) return problem;
  if (events.settings.empty() || events.settings.front().value != to_string(events.collection))
    return error{errc::bad_config, "it is no list and no map"};
  return std::move(events.collection);
}

std::string to_string(const written_collection& collection) {
  YAML::Emitter out;
  out << YAML::Flow << (collection.is_map ? YAML::BeginMap : YAML::BeginSeq);
  for (const auto& [name, value] : collection.values) {
    if (collection.is_map) out << YAML::Key << name << YAML::Value;
    out << value;
  }
  out << (collection.is_map ? YAML::EndMap : YAML::EndSeq);
  return out.c_str();
}

}  // namespace troupe
