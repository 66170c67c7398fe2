#include <discount.hpp>

int main() { return discount_percent(3) == 0 && discount_percent(20) == 5 ? 0 : 1; }
