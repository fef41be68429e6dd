#pragma once

// A forwarding header for programs written against earlier releases. New code includes api/pd/pd_api.h.
#include "api/pd/pd_api.h"  // IWYU pragma: export
#include "pd/decisions.h"   // IWYU pragma: export
#include "pd/operators.h"   // IWYU pragma: export
