#pragma once

#include <troupe/ids.hpp>

#include <cstdint>
#include <list>

namespace troupe::cluster {

/// How many pieces of large messages a link may have under way. It is one and a half times what the link delivers in its
/// shortest round trip, as in BBR (Cardwell and others, 2016). So a distant link stays full, and a small message waits
/// behind the pieces for about half a round trip.
class piece_window {
 public:
  static constexpr std::size_t min_pieces = 4;
  static constexpr std::size_t max_pieces = 256;

  [[nodiscard]] std::size_t open() const noexcept { return open_.size(); }
  [[nodiscard]] bool has_room() const noexcept { return static_cast<double>(open() + 1) <= size_; }

  void record_send(time_point now) { open_.push_back({now, confirmed_, open_.empty()}); }
  /// For the oldest open piece. The window shrinks only while pieces wait, since an idle link says nothing about its rate.
  void record_confirmation(time_point now, bool do_pieces_wait);

 private:
  struct sent_piece {
    time_point sent;
    std::uint64_t confirmed_before = 0;
    bool was_alone = false;
  };

  std::list<sent_piece> open_;
  std::uint64_t confirmed_ = 0;
  duration min_round_trip_ = duration::max();
  double size_ = min_pieces;
};

}  // namespace troupe::cluster
