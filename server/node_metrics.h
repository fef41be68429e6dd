#pragma once

#include "runtime/base/request_stats.h"
#include "server/store/request_controls.h"

namespace orrery {

class DiskWatch;
class MajorityClock;
class Metrics;
class PdLeader;
class RpcServer;
class Store;
class Traffic;

/// What a process counts of itself.
struct NodeParts {
  const Store& store;
  const RpcServer& rpc;
  Traffic& traffic;
  const DiskWatch& disk;
  const MajorityClock& clocks;
  RequestControls controls;
  const RequestStats& grpc;
  const RequestStats& redis;
  const PdLeader* pd = nullptr;  ///< Null if this process never holds the placement driver.
};

/// Makes `metrics` tell of requests, Raft, fsyncs, the engine, hot keys, and the placement driver.
/// docs/operate/operations.md lists what comes of it. The parts outlive the last use of `metrics`.
void AddNodeMetrics(Metrics& metrics, const NodeParts& parts);

}  // namespace orrery
