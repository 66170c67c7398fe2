#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

namespace troupe::logs {

/// The lengths of a transmission, usually in microseconds: a pulse, a pause, a pulse, and so on.
using pulse_train = std::vector<double>;

struct pulse_frames {
  std::vector<std::string> bits;  // of the digits 0 and 1
  std::size_t damaged = 0;        // frames that a glitch interrupts
};

/// How a remote control writes bits: by two lengths of its pauses, of its pulses, or of both in turn. The long
/// pulse is a 1, or else the long pause. A longer pulse or pause stands between frames.
class pulse_code {
 public:
  /// Returns `nullopt` if neither pulses nor pauses have two lengths.
  [[nodiscard]] static std::optional<pulse_code> learn(std::span<const pulse_train> trains);

  /// Returns no frames for other codes, such as Manchester's.
  [[nodiscard]] pulse_frames decode(std::span<const double> train) const;

  /// Returns for example "a pause of 1690 is 1, one of 560 is 0".
  [[nodiscard]] std::string description() const;

 private:
  struct lengths {
    double low = 0;
    double high = 0;  // the same if there is only one

    [[nodiscard]] bool varies() const { return high > low; }
    [[nodiscard]] bool is_high(double length) const { return length * length > low * high; }
    [[nodiscard]] bool is_too_short(double length) const { return length < low / 2; }
    [[nodiscard]] bool is_too_long(double length) const { return length > high * 1.6; }
  };

  [[nodiscard]] static std::pair<lengths, double> lengths_of(std::vector<double> values);
  [[nodiscard]] pulse_frames decode_pairs(std::span<const double> train) const;
  [[nodiscard]] char bit_of(double pulse, double pause) const;
  [[nodiscard]] bool is_glitch(double pulse, std::optional<double> pause) const;

  lengths pulses_;
  lengths pauses_;
};

}  // namespace troupe::logs
