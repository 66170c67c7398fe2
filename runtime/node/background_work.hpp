#pragma once

#include <troupe/interface.hpp>
#include <troupe/result.hpp>

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace troupe::detail {

struct background_work {
  // What each piece is, such as "sends from accounts to ledger", by an identity that lasts until it is done.
  std::map<std::string, std::string> pending = {};
  std::uint64_t dead_rows = 0;                 // of keys that have neither a state nor pending work
  time_point next_timer = time_point::max();   // of those that are not due yet
  std::vector<std::string> dead_letters = {};  // their serialized requests
  // The spawned actors that have outlived their parent or their end, or that nothing can reach, by what is wrong.
  std::map<std::string, std::uint64_t> stray_actors = {};
};

/// A module with accepted work for which no caller waits. Only simulations ask it, between two events.
class background_worker : public interface {
 public:
  [[nodiscard]] virtual result<background_work> inspect_work() const = 0;
};

}  // namespace troupe::detail
