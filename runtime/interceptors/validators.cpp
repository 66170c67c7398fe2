#include <troupe/validators.hpp>

#include <troupe/support/clean_text.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <array>
#include <stdexcept>

namespace troupe::validate {

namespace {

std::string text_of(wide_number value) {
  const bool is_whole = std::abs(value) < 0x1p64L && std::trunc(value) == value;
  if (!is_whole) return exact_number(static_cast<double>(value));
  return concat(
      {value < 0 ? "-" : "", std::to_string(static_cast<std::uint64_t>(std::abs(value)))});
}

/// Uses the largest unit in which the number is whole, so that a value never looks like its limit.
std::string text_of(wide_duration value) {
  constexpr std::array<std::pair<wide_number, const char*>, 3> units{
      {{1e9L, " s"}, {1e6L, " ms"}, {1e3L, " us"}}};
  for (const auto& [size, name] : units) {
    if (std::fmod(value.count(), size) == 0) return concat({text_of(value.count() / size), name});
  }
  return concat({text_of(value.count()), " ns"});
}

std::string state_text(std::string_view name) {
  constexpr std::size_t max_bytes = 64;
  return concat({clean_text(name.substr(0, max_bytes)), name.size() > max_bytes ? "..." : ""});
}

/// The offset of the first byte that is not allowed, or else the size of the text.
std::size_t first_bad_byte(std::string_view text, characters allowed) {
  if (allowed == characters::any_bytes) return text.size();
  std::size_t offset = 0;
  while (offset < text.size()) {
    std::size_t size = is_printable(text[offset]) ? 1 : 0;
    if (size == 0 && allowed == characters::utf8) size = utf8_size(text, offset);
    if (size == 0) break;
    offset += size;
  }
  return offset;
}

std::invalid_argument empty_bounds(const std::string& subject, const std::string& min,
                                   const std::string& max) {
  return std::invalid_argument(concat({"the bounds of '", subject, "' allow nothing: the minimum ",
                                       min, " must not exceed the maximum ", max}));
}

}  // namespace

std::string violation::rule() const { return concat({subject, " must be ", limit}); }

std::string violation::text() const { return concat({rule(), ", not ", value}); }

named_subject::named_subject(std::string subject) : subject_(std::move(subject)) {
  if (subject_.empty()) throw std::invalid_argument("a validator needs the name of its subject");
}

template <class Wide>
basic_bounds<Wide>::basic_bounds(std::string subject, Wide min, Wide max)
    : named_subject(std::move(subject)), min_(min), max_(max) {
  if (!allows(min)) throw empty_bounds(this->subject(), text_of(min), text_of(max));
}

template <class Wide>
violation basic_bounds<Wide>::describe(Wide value) const {
  std::string limit = "a number";
  if (value < min_) limit = concat({"at least ", text_of(min_)});
  if (value > max_) limit = concat({"at most ", text_of(max_)});
  return {.subject = subject(), .value = text_of(value), .limit = std::move(limit)};
}

template class basic_bounds<wide_number>;
template class basic_bounds<wide_duration>;

size_bounds::size_bounds(std::string subject, std::size_t min, std::size_t max, std::string unit)
    : named_subject(std::move(subject)), min_(min), max_(max), unit_(std::move(unit)) {
  if (min > max) throw empty_bounds(this->subject(), std::to_string(min), std::to_string(max));
}

violation size_bounds::describe(std::size_t size) const {
  const bool is_above = size > max_;
  const std::size_t bound = is_above ? max_ : min_;
  return {.subject = subject(),
          .value = std::to_string(size),
          .limit = concat({is_above ? "at most " : "at least ", std::to_string(bound), " ", unit_,
                           bound == 1 ? "" : "s"}),
          .code = is_above ? errc::too_large : errc::bad_input};
}

std::vector<std::size_t> size_bounds::edge_sizes(side wanted) const {
  auto sizes = number_bounds(subject(), min_, max_).edges<std::size_t>(wanted);
  std::erase_if(sizes, [](std::size_t size) { return size > max_edge_size; });
  return sizes;
}

std::optional<violation> text_bounds::check(std::string_view text) const {
  if (auto violated = bytes_.check(text)) return violated;
  const std::size_t offset = first_bad_byte(text, allowed_);
  if (offset == text.size()) return std::nullopt;
  return violation{
      .subject = subject(),
      .value = concat({clean_text(text.substr(offset, 1)), " at offset ", std::to_string(offset)}),
      .limit = allowed_ == characters::utf8 ? "valid UTF-8" : "printable ASCII"};
}

std::vector<std::string> text_bounds::edges(side wanted) const {
  using namespace std::string_view_literals;
  // Both ends of printable ASCII and their neighbours, NUL, a character of four bytes, and one that
  // is cut off.
  constexpr std::array endings{" "sv,   "~"sv, "\x1f"sv, "\x7f"sv, "\0"sv, "\xf0\x9f\x8d\xb5"sv,
                               "\xc3"sv};
  auto texts = bytes_.edges<std::string>(wanted, 'a');
  const auto sizes = bytes_.edge_sizes();
  for (const std::string_view ending : endings) {
    if (sizes.empty() || sizes.back() < ending.size()) continue;
    std::string text = concat({std::string(sizes.back() - ending.size(), 'a'), ending});
    if (check(text).has_value() == (wanted == side::outside)) texts.push_back(std::move(text));
  }
  return texts;
}

violation forbidden_transition(const std::string& subject, std::string_view from,
                               std::string_view to, const std::vector<std::string>& successors) {
  const std::string allowed = successors.empty() ? "final" : join(successors, " or ", state_text);
  return {.subject = subject,
          .value = state_text(to),
          .limit = concat({allowed, " after ", state_text(from)})};
}

resource_limit::resource_limit(std::string subject, std::int64_t max)
    : named_subject(std::move(subject)), max_(max) {
  if (max < 1) {
    throw std::invalid_argument(concat(
        {"the limit of '", this->subject(), "' must be at least 1, not ", std::to_string(max)}));
  }
}

std::optional<violation> resource_limit::check(std::int64_t amount) const {
  if (amount < 0) {
    return violation{.subject = subject(), .value = std::to_string(amount), .limit = "at least 0"};
  }
  if (amount <= max_ - used_) return std::nullopt;
  return violation{.subject = subject(),
                   .value = text_of(static_cast<wide_number>(used_) + amount),
                   .limit = concat({"at most ", std::to_string(max_)}),
                   .code = amount > max_ ? errc::too_large : errc::overloaded};
}

std::optional<violation> resource_limit::acquire(std::int64_t amount) {
  auto violated = check(amount);
  if (!violated) used_ += amount;
  return violated;
}

std::int64_t resource_limit::overdraw(std::int64_t amount) noexcept {
  const auto taken =
      std::clamp<std::int64_t>(amount, 0, std::numeric_limits<std::int64_t>::max() - used_);
  used_ += taken;
  return taken;
}

std::optional<violation> resource_limit::release(std::int64_t amount) {
  if (amount < 0) return check(amount);
  if (amount > used_) return check(used_ - amount);
  used_ -= amount;
  return std::nullopt;
}

}  // namespace troupe::validate
