#pragma once

// A forwarding header for programs written against earlier releases. New code includes api/pd/pd_admin_api.h.
#include "api/pd/pd_admin_api.h"  // IWYU pragma: export
#include "server/pd_api.h"        // IWYU pragma: export
