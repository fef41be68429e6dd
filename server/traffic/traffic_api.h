#pragma once

// A forwarding header for programs written against earlier releases. New code includes api/traffic_api.h.
#include "api/traffic_api.h"  // IWYU pragma: export
