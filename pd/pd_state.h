#pragma once

// For programs written against earlier releases. New code includes pd/state/pd_state.h.
#include "pd/state/pd_state.h"  // IWYU pragma: export
