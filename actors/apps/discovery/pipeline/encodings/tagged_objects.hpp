#pragma once

#include "actors/apps/discovery/pipeline/encodings/value.hpp"

// The tags of CBOR and the extensions of MessagePack that say which number a value stands for.

namespace troupe::encodings {

/// Makes a time, a big integer, a decimal fraction or a big float of the value behind such a tag. Any other tag
/// becomes the value's `unapplied_tag`, and so does one of these before the wrong content.
void apply_cbor_tag(std::uint64_t tag, value& content);

/// Makes a time of an extension of type -1. Its bytes begin with the type. Other extensions stay as they are.
void apply_messagepack_extension(value& extension);

}  // namespace troupe::encodings
