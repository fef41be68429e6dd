#pragma once

#include <string>

#include "runtime/base/status.h"

/// Loads modules, which are shared libraries of users' workloads. They are loaded by main() before any run, and never
/// unloaded.
namespace orrery::faults {

/// Loads the shared library at `path`, and adds its workloads to those that scenarios and capsules may name. Loading a
/// file again does nothing. Errors name the path: kNotFound; kVersionMismatch for another version of the interface;
/// kAlreadyExists for a name that is taken; otherwise kInvalidArgument.
Status LoadModule(const std::string& path);
/// For the end of main(): the destructors of the modules' global objects follow, so a crash is theirs from now on.
void BeginDestructionOfModules();

/// What a command needs after "orrery-sim " to load the same modules: "--load PATH " for each. Empty if there is none.
std::string LoadOption();
/// 16 hexadecimal digits that depend on the contents of the modules. Empty if there is none.
std::string LoadedModulesHash();

}  // namespace orrery::faults
