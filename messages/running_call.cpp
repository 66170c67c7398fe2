#include <troupe/log.hpp>

namespace troupe::detail {

// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables): each thread has its own
constinit thread_local running_call* call_of_thread = nullptr;

}  // namespace troupe::detail
