#pragma once

/// A hook that is called by whatever finds an invariant false, while the evidence is still on the stack. It does
/// nothing: it is where `--break-at violation` sets its breakpoint.
extern "C" void orrery_violation();
