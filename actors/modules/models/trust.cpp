#include "actors/modules/models/trust.hpp"

#include <troupe/support/clean_text.hpp>
#include <troupe/support/number_text.hpp>
#include <troupe/support/text.hpp>

#include <tuple>

#include "actors/modules/models/revocation.hpp"

namespace troupe::models {
namespace {

// The numbers, whether it is a release, and the name of a pre-release.
using version_rank = std::tuple<std::vector<std::uint64_t>, bool, std::string_view>;

std::optional<version_rank> rank_of(std::string_view version) {
  if (version.starts_with('v')) version.remove_prefix(1);
  version = version.substr(0, version.find('+'));
  const std::size_t dash = std::min(version.find('-'), version.size());
  std::vector<std::uint64_t> numbers;
  for (std::size_t begin = 0; begin <= dash;) {
    const std::size_t end = std::min(version.find('.', begin), dash);
    const auto number = parse_number<std::uint64_t>(version.substr(begin, end - begin));
    if (!number) return std::nullopt;
    numbers.push_back(*number);
    begin = end + 1;
  }
  while (!numbers.empty() && numbers.back() == 0) numbers.pop_back();
  return version_rank{numbers, dash == version.size(), version.substr(dash)};
}

error check_signature(const trust& rules, const manifest& described, std::size_t index) {
  const manifest::file& file = described.files[index];
  const auto reject = [&](std::initializer_list<std::string_view> reason) {
    return error{errc::bad_input, concat({file.name, concat(reason)})};
  };
  if (file.signature.empty()) {
    if (!rules.requires_signatures) return {};
    return reject({" has no signature, and models.require_signatures is set; add it with --key"});
  }
  const auto proof = signature::parse(file.signature);
  if (!proof) return reject({": ", proof.error().text});
  const std::string id = key_id_of(proof->number);
  if (rules.revoked.contains(id)) return reject({" is signed by the key ", id, revocation_ending});
  const auto key = rules.keys.find(id);
  if (key == rules.keys.end()) {
    return reject({" is signed by the key ", id,
                   ", which this node does not trust; if it is yours, "
                   "see `models trust` and models.trusted_keys"});
  }
  if (!proof->covers_comment(key->second)) return reject({" has a signature that is not valid"});
  const std::string& comment = proof->trusted_comment;
  if (comment.starts_with("troupe-model ") && comment != described.comment_of(index)) {
    return reject({" was signed as '", clean_text(comment.substr(0, 300)), "', and not as '",
                   described.comment_of(index), "'"});
  }
  return {};
}

}  // namespace

std::optional<std::strong_ordering> compare_versions(std::string_view left,
                                                     std::string_view right) {
  const auto left_rank = rank_of(left);
  const auto right_rank = rank_of(right);
  if (!left_rank || !right_rank) return std::nullopt;
  return *left_rank <=> *right_rank;
}

bool trust::is_too_low(const manifest& described) const {
  const auto lowest = lowest_versions.find(described.name);
  return lowest != lowest_versions.end() &&
         std::is_lt(compare_versions(described.version, lowest->second)
                        .value_or(std::strong_ordering::less));
}

error trust::admit(const manifest& described) const {
  error bad_signature;
  for (std::size_t index = 0; index < described.files.size(); ++index) {
    error problem = check_signature(*this, described, index);
    // No other reason may hide a revocation, which also stops the versions that inherit this one's data.
    if (is_revocation(problem.text)) return problem;
    if (!bad_signature) bad_signature = std::move(problem);
  }
  if (described.total_bytes() > max_bytes) {
    return {errc::too_large,
            concat({"the files have ", std::to_string(described.total_bytes()),
                    " bytes, and models.max_bytes is ", std::to_string(max_bytes)})};
  }
  if (is_too_low(described)) {
    return {errc::bad_input, concat({"the lowest allowed version of ", described.name, " is ",
                                     lowest_versions.at(described.name)})};
  }
  return bad_signature;
}

error trust::admit_new(const manifest& described) const {
  if (error problem = admit(described)) return problem;
  for (const manifest::file& file : described.files) {
    if (!file.signature.empty() || !requires_new_signatures()) continue;
    return {errc::bad_input,
            concat({file.name,
                    " has no signature, which new versions need since a key is trusted; add it "
                    "with --key, or see `models sign`"})};
  }
  return {};
}

result<model_files> trust::verify(const manifest& described,
                                  std::vector<std::string> contents) const {
  if (auto problem = admit(described)) return problem;
  auto files = described.match(std::move(contents));
  if (!files) return files;
  for (const model_file& file : *files) {
    if (file.signature.empty()) continue;
    const signature proof = *signature::parse(file.signature);
    if (proof.covers(file.bytes, keys.at(key_id_of(proof.number)))) continue;
    return error{
        errc::bad_input,
        concat({file.name, " is not the file that was signed: it was changed or damaged"})};
  }
  return files;
}

}  // namespace troupe::models
