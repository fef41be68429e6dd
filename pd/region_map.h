#pragma once

// For programs written against earlier releases. New code includes pd/state/region_map.h.
#include "pd/state/region_map.h"  // IWYU pragma: export
