#pragma once

// For programs written against earlier releases. New code includes api/pd/pd_instruction.h.
#include "api/pd/pd_instruction.h"  // IWYU pragma: export
