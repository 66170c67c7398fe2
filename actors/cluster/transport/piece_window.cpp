#include "actors/cluster/transport/piece_window.hpp"

#include <algorithm>

namespace troupe::cluster {

void piece_window::record_confirmation(time_point now, bool do_pieces_wait) {
  constexpr double gain = 1.5;
  constexpr double spare_pieces = 2;
  constexpr int smoothing = 8;
  const sent_piece piece = open_.front();
  open_.pop_front();
  ++confirmed_;
  const duration round_trip = now - piece.sent;
  if (round_trip <= duration{0}) return;
  min_round_trip_ = std::min(min_round_trip_, round_trip);
  // No other piece has delayed this one, so the way itself may have become longer.
  if (piece.was_alone) min_round_trip_ += (round_trip - min_round_trip_) / smoothing;
  const double delivered = static_cast<double>(confirmed_ - piece.confirmed_before) *
                           static_cast<double>(min_round_trip_.count()) /
                           static_cast<double>(round_trip.count());
  const double wanted = std::clamp<double>(spare_pieces + gain * delivered, min_pieces, max_pieces);
  if (wanted > size_) {
    size_ = wanted;
  } else if (do_pieces_wait) {
    size_ += (wanted - size_) / smoothing;
  }
}

}  // namespace troupe::cluster
