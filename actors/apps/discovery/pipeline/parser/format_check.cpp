#include "actors/apps/discovery/pipeline/parser/format_check.hpp"

#include <cmath>
#include <cstddef>
#include <string>
#include <variant>

#include "actors/apps/discovery/pipeline/parser/checksums.hpp"

namespace troupe::parser {

namespace {

constexpr std::uint32_t max_number_bytes = 8;

static_assert(format_limit::depth == 32 && format_limit::elements == 1'048'576,
              "errors state these numbers");

/// Visits all bodies. `problem_` describes the first defect and is empty if there is none.
class format_checker {
 public:
  error run(const format& format) {
    check_selector(format);
    for (std::size_t i = 0; i < format.types.size() && problem_.empty(); ++i)
      check_body(format.types[i].elements, "type " + std::to_string(i), 1);
    if (problem_.empty()) return {};
    return {errc::parser_failed, "the format cannot be executed: " + problem_};
  }

 private:
  using size_kind = size_rule::method;

  void require(bool holds, const std::string& path, std::string_view problem) {
    if (holds || !problem_.empty()) return;
    problem_ = path + ": ";
    problem_ += problem;
  }

  void check_selector(const format& format) {
    require(!format.types.empty(), "selector", "there is no message type");
    require(format.type_selector.fallback < format.types.size(), "selector",
            "the fallback does not exist");
    for (const auto& [tuple, type] : format.type_selector.types) {
      require(type < format.types.size(), "selector", "a type does not exist");
      require(tuple.size() <= format.type_selector.keywords.size(), "selector",
              "a tuple has more values than there are keywords");
    }
    for (const auto& type_keyword : format.type_selector.keywords)
      require(
          type_keyword.from != keyword::source::tag || type_keyword.offset <= format_limit::depth,
          "selector", "a tag keyword enters too deep: the limit is 32 levels");
  }

  void check_body(const body& elements, const std::string& path, std::uint32_t depth) {
    require(depth <= format_limit::depth, path,
            "bodies are nested too deep: the limit is 32 levels");
    element_count_ += elements.size();
    require(element_count_ <= format_limit::elements, path,
            "the format has too many elements: the limit is 1,048,576");
    auto element_path = path + ", element ";
    const auto prefix_size = element_path.size();
    for (std::size_t i = 0; i < elements.size() && problem_.empty(); ++i) {
      element_path.erase(prefix_size).append(std::to_string(i));
      std::visit(
          [&](const auto& node) { this->check_node(node, elements, i, element_path, depth); },
          elements[i].node);
    }
  }

  void check_node(const field& f, const body& elements, std::size_t index, const std::string& path,
                  std::uint32_t /*depth*/) {
    require(f.size.kind != size_kind::inlined, path, "a field cannot be inlined");
    check_size_rule(f.size, elements, index, path);
    require(!f.sums || is_computable(*f.sums), path,
            "the parameters of the checksum do not fit its algorithm");
    require(!f.sums || f.sums->bits >= 8 || (f.size.kind == size_kind::fixed && f.size.bytes == 1),
            path, "a checksum of fewer than 8 bits must stand in a field of one byte");
    require(std::isfinite(f.number.factor) && std::isfinite(f.number.bias), path,
            "a factor or bias is not finite");
    if (!f.measures) return;
    require(is_number(elements[index]), path, "a length or count must be a number of 1 to 8 bytes");
    require(f.measures->unit > 0, path, "the unit of a length or count is zero");
    check_bias(f.measures->bias, path);
    check_target(*f.measures, elements, index, path);
  }

  void check_node(const list& l, const body& elements, std::size_t index, const std::string& path,
                  std::uint32_t depth) {
    check_scope_rule(l.size, elements, index, path);
    require(!l.count_field || !l.end_mark, path, "a list has both a count and an end mark");
    if (l.count_field) check_number_reference(*l.count_field, elements, index, path);
    check_body(l.item, path + " (list)", depth + 1);
  }

  void check_node(const choice& c, const body& elements, std::size_t index, const std::string& path,
                  std::uint32_t depth) {
    check_scope_rule(c.size, elements, index, path);
    require(c.on < index && std::holds_alternative<field>(elements[c.on].node), path,
            "the choice is not on an earlier field");
    for (const auto& [key, case_body] : c.cases) check_body(case_body, path + " (case)", depth + 1);
    check_body(c.otherwise, path + " (otherwise)", depth + 1);
  }

  // These elements have no rules or references that could be invalid.
  void check_node(const ber_tree&, const body&, std::size_t, const std::string&, std::uint32_t) {}
  void check_node(const text_lines&, const body&, std::size_t, const std::string&, std::uint32_t) {}
  void check_node(const name_chain&, const body&, std::size_t, const std::string&, std::uint32_t) {}

  void check_size_rule(const size_rule& size, const body& elements, std::size_t index,
                       const std::string& path) {
    require(size.kind != size_kind::align || size.bytes > 0, path, "a boundary of zero bytes");
    require(size.kind != size_kind::until || !size.delimiter.empty(), path, "an empty delimiter");
    require(!size.excludes_delimiter || size.delimiter.size() == 1, path,
            "only a delimiter of one byte can be excluded");
    if (size.kind != size_kind::counted) return;
    require(size.unit > 0, path, "the unit of a size is zero");
    check_bias(size.bias, path);
    check_number_reference(size.length_field, elements, index, path);
  }

  void check_scope_rule(const size_rule& size, const body& elements, std::size_t index,
                        const std::string& path) {
    require(size.kind != size_kind::until && size.kind != size_kind::align, path,
            "a list or choice ends neither at a delimiter nor at a boundary");
    check_size_rule(size, elements, index, path);
  }

  void check_bias(std::int64_t value, const std::string& path) {
    require(value <= format_limit::bias && value >= -format_limit::bias, path,
            "a bias is beyond 4 GiB");
  }

  void check_number_reference(std::uint32_t reference, const body& elements, std::size_t index,
                              const std::string& path) {
    require(reference < index, path, "a size or count is not in an earlier element");
    if (problem_.empty())
      require(is_number(elements[reference]), path,
              "a size or count is not a number of 1 to 8 bytes");
  }

  void check_target(const length_relation& relation, const body& elements, std::size_t index,
                    const std::string& path) {
    using covers = length_relation::covers;
    if (relation.covered == covers::message || relation.covered == covers::rest) return;
    require(relation.target < elements.size() && relation.target != index, path,
            "what it measures does not exist");
    if (problem_.empty() && relation.covered == covers::items)
      require(std::holds_alternative<list>(elements[relation.target].node), path,
              "it does not count a list");
  }

  std::string problem_;
  std::size_t element_count_ = 0;
};

}  // namespace

bool is_number(const element& element) noexcept {
  const auto* f = std::get_if<field>(&element.node);
  return f != nullptr && f->size.kind == size_rule::method::fixed && f->size.bytes >= 1 &&
         f->size.bytes <= max_number_bytes;
}

error check_format(const format& format) { return format_checker().run(format); }

}  // namespace troupe::parser
