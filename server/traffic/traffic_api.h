#pragma once

// For programs written against earlier releases. New code includes api/traffic_api.h.
#include "api/traffic_api.h"  // IWYU pragma: export
