#pragma once

#include <troupe/dead_letters.hpp>
#include <troupe/group.hpp>
#include <troupe/store.hpp>

#include <memory>

namespace troupe::letters {

/// It stores letters under the name of their pipeline, with the default limits. Adds a `blocking_pool` to the group.
[[nodiscard]] std::shared_ptr<const detail::letter_store> make_letter_store(
    group& services, const durable_store& database);

}  // namespace troupe::letters
