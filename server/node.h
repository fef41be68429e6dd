#pragma once

#include <memory>
#include <string>

#include "runtime/node.h"
#include "server/store_config.h"

namespace orrery {

/// Puts a store together on a runtime: opens its disk, its engine and its Raft groups, and serves. Returns at once;
/// what goes wrong later is told through Process::Exit:
///
///   ok                a graceful stop is finished
///   kInvalidArgument  the configuration
///   kNotFound         empty data directory without StartMode::kNew
///   kWrongTarget      the directory belongs to another cluster or store
///   kCorruption       damaged data; if it is recorded (storage/damage_record.h), a new start may rebuild the store
///   others            the disk
///
/// The only entry into node code: see docs/internals/tour.md.
std::unique_ptr<Node> CreateNode(Runtime& runtime, const StoreConfig& config);

/// The same for a store that a second process may share its id with: it also runs DuplicateSearch::AwaitDuplicate, and
/// exits with its kAlreadyExists. `client` and `listen_address` are as in DuplicateSearch::Parts; `client` shares the
/// event loop of `runtime`.
std::unique_ptr<Node> CreateNode(Runtime& runtime, const StoreConfig& config, Runtime& client,
                                 const std::string& listen_address);

}  // namespace orrery
