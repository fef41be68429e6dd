#pragma once

// For programs written against earlier releases. New code includes api/pd/pd_states.h.
#include "api/pd/pd_states.h"  // IWYU pragma: export
