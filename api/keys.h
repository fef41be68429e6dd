#pragma once

// For programs written against earlier releases. New code includes api/keys/keys.h.
#include "api/keys/keys.h"  // IWYU pragma: export
