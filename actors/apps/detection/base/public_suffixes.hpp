#pragma once

// What detection uses of libpsl.so.5, as <libpsl.h> declares it. The library comes with libcurl, but its header does not.

extern "C" {
struct psl_ctx_st;
const psl_ctx_st* psl_builtin();
int psl_is_public_suffix2(const psl_ctx_st* psl, const char* domain, int type);
}

namespace troupe::detection {

inline constexpr int psl_type_icann = 1;
inline constexpr int psl_type_no_star_rule = 4;

}  // namespace troupe::detection
