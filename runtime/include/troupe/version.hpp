#pragma once

/// The version of Troupe. The build reads it from here.
#define TROUPE_VERSION_MAJOR 0
#define TROUPE_VERSION_MINOR 8
#define TROUPE_VERSION_PATCH 0
