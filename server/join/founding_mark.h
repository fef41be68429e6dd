#pragma once

#include <vector>

#include "api/cluster_api.h"
#include "api/store_address.h"

namespace orrery {
class Disk;
class RpcServer;
class Store;
struct Runtime;
struct StoreConfig;
}  // namespace orrery

/// The file in which a founding store records that `ctl init` is unfinished, so that running it again completes it.
namespace orrery::joining {

inline constexpr char kFoundingFile[] = "FOUNDING";

/// `founders` is empty if a cluster file names them. Both are durable, block, and return the errors of Disk.
Status WriteFoundingMark(Disk& disk, const std::vector<StoreAddress>& founders);
Status RemoveFoundingMark(Disk& disk);

using FounderList = google::protobuf::RepeatedPtrField<clusterpb::Founder>;
std::vector<StoreAddress> FoundersOf(const FounderList& list);
void AddFounders(const std::vector<StoreAddress>& founders, FounderList& list);

/// Answers ClusterMethod::kAdopt for a store that has its ids. The references outlive `server`. Does not suspend.
void ServeFoundingMark(RpcServer& server, Runtime& runtime, const StoreConfig& config, const Store& store);

}  // namespace orrery::joining
