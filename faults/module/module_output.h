#pragma once

/// Keeps what a module prints away from standard output, where programs read the simulator's reports.
namespace orrery::faults {

/// From now on, whatever is written to standard output goes to standard error. Returns a new descriptor of the former
/// standard output, which the caller owns; -1 if there is none, and nothing has changed then.
int DivertStandardOutput();
/// Undoes that, and closes `former`. Does nothing for -1.
void RestoreStandardOutput(int former);

}  // namespace orrery::faults
