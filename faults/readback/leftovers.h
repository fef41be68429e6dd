#pragma once

#include <optional>
#include <string>

#include "faults/readback/written_rows.h"
#include "storage/engine.h"

namespace orrery::sim {
class SimDisk;
}

/// Finds stored files and rows that have no owner, and that nothing would ever remove. Nothing suspends.
namespace orrery::faults {

/// The kind and description of one stored file or row that has no owner.
struct Leftover {
  std::string kind;
  std::string words;
};

/// In the files and the own rows of an `engine` that has just opened `folder` on `disk`.
std::optional<Leftover> FindEngineLeftover(Engine& engine, sim::SimDisk& disk, const std::string& folder);

/// In the rows of a store, at any moment at which it could crash. Each row must belong to exactly one replica, or to a
/// tombstone that says that it is being cleared.
std::optional<Leftover> FindRegionLeftover(const WrittenRows& rows);

}  // namespace orrery::faults
