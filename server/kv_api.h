#pragma once

// A forwarding header for programs written against earlier releases. New code includes api/kv_api.h.
#include "api/kv_api.h"  // IWYU pragma: export
