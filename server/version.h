#pragma once

#include <string>
#include <string_view>

namespace orrery {

/// Of the programs and of what nodes say of themselves. A test compares it with the CMake project's.
inline constexpr char kVersion[] = "0.5.0";

/// Written by build_id.py at every build: the commit, or "unknown" outside a repository, and a hash of uncommitted
/// changes to the sources, or nothing.
std::string_view BuildCommit();
std::string_view BuildPatch();
/// The first 12 digits of the commit, with "-dirty" if there were uncommitted changes.
std::string ShortCommit();

/// False in the presets `quick` and `dev`. Only programs may ask: a node must behave the same in every build.
bool IsOptimized();

/// What a program that is not optimized tells those who run a store or a benchmark with it.
inline constexpr char kUnoptimizedWarning[] =
    "this program is unoptimized and several times slower than a release; build the preset `release` for real use";

/// What `--version` prints: "orrery 0.5.0 (commit 0123456789ab, data format 1)", with ", unoptimized" before the
/// closing parenthesis if that is so.
std::string VersionLine(std::string_view program);

}  // namespace orrery
