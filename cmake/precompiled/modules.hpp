#pragma once

#include <troupe/module.hpp>

#include <nlohmann/json.hpp>

#include "cmake/precompiled/actors.hpp"
