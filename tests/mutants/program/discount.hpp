#pragma once

inline int discount_percent(int items) {
  const bool is_large = items >= 10;
  if (is_large) return 5;
  return 0;
}
