#pragma once

// A forwarding header for programs written against earlier releases. New code includes api/txn_driver_api.h.
#include "api/txn_driver_api.h"  // IWYU pragma: export
#include "txn/decide/refusal.h"  // IWYU pragma: export
