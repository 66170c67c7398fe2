#pragma once

#include <troupe/discovery/request.hpp>
#include <troupe/result.hpp>

namespace troupe::discovery {

/// Selects what the caller gets. `result` is what was found for the request, and `first_error` the
/// first error of a stage. `stale` is an earlier answer with the identity of this request, or null.
///
/// A whole result in the requested mode is returned as it is. Otherwise the answer is the first of
/// `fallbacks` that is available, labelled with its kind and the reason. If none is available, the
/// function returns `first_error`, or `deadline_exceeded` if no stage failed.
[[nodiscard]] result<discovery_result_ptr> select_answer(discovery_result result,
                                                         const error& first_error,
                                                         const discovery_result_ptr& stale,
                                                         const fallback_order& fallbacks);

}  // namespace troupe::discovery
