#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/base/function_ref.h"
#include "runtime/network.h"
#include "runtime/node.h"
#include "runtime/offload.h"
#include "sim/disk/disk_fault.h"
#include "sim/fingerprint.h"
#include "sim/net/name_table.h"
#include "sim/sim_probes.h"
#include "sim/world_options.h"

namespace orrery {
class EngineWrapper;
}

namespace orrery::sim {

class MachineKeys;
class SimDisk;
class WorldCore;

enum class RunOutcome : uint8_t {
  kConditionMet,
  kTimeLimit,
  kDeadlock,     ///< Nothing is left that could ever happen.
  kEventBudget,  ///< WorldOptions::events_max.
  kBusyLoop,     ///< A node's loop turns and turns, though nothing arrives and no timer is due.
};
std::string_view RunOutcomeName(RunOutcome outcome);

using NodeSet = std::vector<NodeId>;
enum class Symmetry : uint8_t { kBothWays, kOneWay };  ///< One way: what `from` sends does not reach `to`.
/// A network fault in force; 0 is none.
using RuleId = uint64_t;

/// The simulated world: virtual time and everything that happens in it. This is the control surface; nodes
/// see a Runtime and cannot tell. It has mechanisms only: what may be done to whom, and when, is policy (faults/).
///
/// One OS thread. Nothing here is called from node code, except through Schedule()d functions, which run
/// between events. Every call that changes the world is an event of the fingerprint.
///
///   World world({.choices = {.seed = 7}});
///   world.AddNode(NodeId(1), MakeStore);  world.AddNode(NodeId(2), MakeStore);
///   world.BootAll();
///   world.Partition({NodeId(1)}, {NodeId(2)});
///   world.RunFor(seconds(5));
///   world.HealNetwork();
///   RunOutcome outcome = world.RunUntil([&] { return done; }, seconds(30));
class World {
 public:
  explicit World(WorldOptions options);
  /// Ends every node as a process kill would, without an event.
  ~World();
  World(const World&) = delete;
  World& operator=(const World&) = delete;

  // ---- Nodes. ----

  /// A node and its disk; not booted. Requires: the id and the name are new.
  void AddNode(NodeId node, NodeFactory factory, NodeOptions options = {});
  /// From the next boot on (another version of the code, another configuration).
  void SetFactory(NodeId node, NodeFactory factory);
  /// The process that is starting on `machine` has the id `id` on the network, instead of the machine's own. As after a
  /// real handshake, connections to any other id of the machine are refused. From now on `id` names this machine in
  /// every function here. If the machine is down, only that happens. Requires: the process has sent nothing yet.
  void RunAs(NodeId machine, NodeId id);
  /// The machine that `node` names: the last one that has run as it, or else itself.
  NodeId MachineOf(NodeId node) const;
  /// Gives the node a certificate: its messages and streams arrive with this identity. TLS itself is not simulated.
  void SetIdentity(NodeId node, PeerIdentity identity);
  /// Requires: !IsUp(node).
  void Boot(NodeId node);
  void BootAll();
  /// Crash order: fence, unwind fibers, destroy the node, destroy its engine's environment. If down,
  /// a power loss takes what the disk had not synced; else harmless.
  void Crash(NodeId node, CrashKind kind);
  /// Crashes inside the k-th changing disk operation from now (1 is the next).
  void CrashAtDiskMutation(NodeId node, uint64_t k, CrashKind kind);
  /// Loses power in the middle of the k-th fsync from now (1 is the next) of a file of the class; of folders, too, if
  /// it is kOther.
  void LosePowerInSync(NodeId node, PathClass path_class, uint64_t k);
  /// Takes back the last of these two, if it has not happened yet. Harmless if there is none.
  void ForgetCrashInDisk(NodeId node);
  /// Lets `chooser` crash any process at any disk operation, from the first one of its start. The node is down when
  /// that event ends, and no exit is recorded. Null takes it back.
  void ChooseDiskCrashes(DiskCrashChooser chooser);
  /// Processes that boot from now on hand every engine that they open to `wrapper`, which may be null and outlives
  /// them.
  void WrapEngines(EngineWrapper* wrapper);
  /// From now on no process takes the unusual path at this Buggify site, which may be kEverySite.
  void EndBuggifySite(std::string_view site);
  bool HaveAllSitesEnded() const;
  /// FreshNow() runs ahead no more: processes are not paused within turns from now on.
  void EndFreshJumps() { EndBuggifySite("sim.clock.fresh_jump"); }
  /// Crash, if up, then Boot.
  void Restart(NodeId node, CrashKind kind);
  /// Asks for a graceful stop; the node ends by Process::Exit. Harmless if down.
  void RequestStop(NodeId node);
  /// An empty disk, as a replaced machine has. Requires: !IsUp(node).
  void WipeDisk(NodeId node);
  /// The process stands still: clocks go on, nothing runs; then everything at once. Harmless if down or paused.
  void Pause(NodeId node);
  void Resume(NodeId node);
  void PauseFor(NodeId node, Duration span);
  /// What the process measures as its resident size, until it ends. Otherwise that is 0, because the true size differs
  /// between builds. Harmless if down.
  void SetResidentBytes(NodeId node, size_t bytes);
  /// 0 if down.
  size_t ResidentBytes(NodeId node) const;

  bool IsUp(NodeId node) const;
  bool IsPaused(NodeId node) const;
  /// When the running process was first asked to stop; nothing if it was not.
  std::optional<Duration> StopRequestedAt(NodeId node) const;
  /// When the process will have heard of everything that its disk has done so far: what a slow disk did tells it late.
  Duration BusyUntil(NodeId node) const;
  /// The same for its loop alone. It moves whenever the process runs.
  Duration LoopBusyUntil(NodeId node) const;
  /// The same for its loop and the jobs that began while its disk was slow, but not for other jobs, such as a flush.
  Duration StalledUntil(NodeId node) const;
  /// For how long, in all, its processes were paused within turns (see EndFreshJumps).
  Duration PausedWithinTurns(NodeId node) const;
  /// What the monotonic clock of its machine shows now; nothing if the process is down.
  std::optional<Instant> ClockOf(NodeId node) const;
  /// How many messages of its processes may have left them, as far as they could know: whatever became of each,
  /// somebody may have got it. Those that waited for a connection which was never made are not among them.
  uint64_t MessagesLeft(NodeId node) const;
  /// Whether a message of its process waits for a connection: it may leave yet.
  bool MessagesWait(NodeId node) const;
  NodeCost CostOf(NodeId node) const;
  /// How often it was booted.
  uint64_t BootCount(NodeId node) const;
  std::vector<NodeId> nodes() const;
  const std::string& NameOf(NodeId node) const;
  SimDisk& DiskOf(NodeId node);
  const MachineKeys& KeysOf(NodeId node) const;
  MachineKeys& KeysOf(NodeId node);
  /// The Node of the current boot, for tests that know its type; nullptr if down.
  Node* NodeOf(NodeId node);
  /// The Runtime of the current boot. Requires: IsUp(node).
  Runtime& RuntimeOf(NodeId node);
  /// Runs harness code as a turn of this node (as if a callback had come in): it may notify fibers and spawn.
  /// False, not run, if it is down or paused.
  bool RunInNode(NodeId node, FunctionRef<void(Runtime&)> code);
  /// Nodes that ended themselves, oldest first.
  const std::vector<NodeExit>& exits() const;
  /// Called between events after each of them. The usual policy is to boot again.
  void OnExit(std::function<void(const NodeExit&)> handler);
  /// The fibers of a node, with what they wait for. For reports.
  std::string DumpFibers(NodeId node);

  // ---- Network. Each rule stays in force until healed. ----

  RuleId ClogSend(NodeId node);
  RuleId ClogReceive(NodeId node);
  RuleId Clog(const NodeSet& from, const NodeSet& to, Symmetry symmetry = Symmetry::kBothWays);
  /// Like a clog, but connections die of silence and new ones cannot be made.
  RuleId Partition(const NodeSet& from, const NodeSet& to, Symmetry symmetry = Symmetry::kBothWays);
  RuleId SlowLink(const NodeSet& from, const NodeSet& to, uint32_t factor, Symmetry symmetry = Symmetry::kBothWays);
  /// Each way between the sets carries at most so many bytes per second of messages, and as many of each stream. The
  /// rest queues. An empty set is everybody. Requires: bytes_per_second > 0.
  RuleId ThinLink(const NodeSet& from, const NodeSet& to, uint64_t bytes_per_second);
  /// Applies to messages, not to streams. An empty set is everybody.
  RuleId Filter(const NodeSet& from, const NodeSet& to, MessageFilter filter, Symmetry symmetry = Symmetry::kBothWays);
  /// Harmless if healed before.
  void Heal(RuleId rule);
  void HealNetwork();
  /// True if no rule keeps messages from `from` to `to` (slow is reachable).
  bool Reachable(NodeId from, NodeId to) const;
  /// True if any rule applies to messages from `from` to `to`. A filter counts only once it has changed or dropped one
  /// of them, and for at least a moment after that.
  bool Impaired(NodeId from, NodeId to) const;
  /// True while `client` reads from a stream whose server has died unnoticed, as by a loss of power.
  bool AwaitsDeadProcess(NodeId client, NodeId server) const;
  /// Cuts the connections, message and stream, between two nodes: a suffix in each direction is lost.
  void ResetConnection(NodeId a, NodeId b);
  /// Ends the connection as a full send queue would.
  void OverflowQueue(NodeId from, NodeId to);
  /// Changes rates and limits while running (old epochs, duplicates, queue limits, latencies).
  void SetNetworkOptions(const NetworkOptions& options);
  const NetworkOptions& network_options() const;

  // ---- Names. ----

  /// Adds or replaces the record of a host name. New connections obey it, and those that stand are not touched.
  void SetName(const std::string& host, NameRecord record);
  /// May be called from within a turn.
  const NameTable& names() const;

  // ---- Clocks. ----

  void StepWallClock(NodeId node, Duration step);
  /// Replaces the rate: +1'000 is one microsecond per second too fast.
  void SetDrift(NodeId node, int64_t drift_ppb);

  // ---- Disks: DiskOf() has the rest; these two also wake what waits. ----

  void SetDiskStuck(NodeId node, bool stuck);
  void SetDiskSlow(NodeId node, uint32_t factor);
  /// Lets the next job of a lane begin so much later, and those behind it wait; other lanes go on. Of several calls
  /// before that job the longest counts. Harmless if down.
  void DelayNextJob(NodeId node, Lane lane, Duration span);
  /// Whether such a job has not begun yet. False if down.
  bool HasDelayedJob(NodeId node) const;

  // ---- Time. ----

  /// Virtual time since the world began.
  Duration Now() const;
  /// The true time at which the world began.
  WallTime wall_epoch() const;
  uint64_t events() const;
  /// Runs the next event. False: nothing is left.
  bool StepOnce();
  /// The condition is asked before the first and after every event.
  RunOutcome RunUntil(const std::function<bool()>& condition, Duration limit);
  RunOutcome RunFor(Duration span);
  /// Until no message was delivered, no job ran and no disk changed for `quiet`.
  RunOutcome RunUntilQuiet(Duration quiet, Duration limit);
  /// Runs harness code between events. `name` is stable ("faults/partition 3"): with the time it orders what
  /// happens at one instant. Requires: at >= Now().
  void Schedule(Duration at, std::string_view name, std::function<void()> code);

  // ---- What happened. ----

  Fingerprint fingerprint() const;
  /// A client operation, for fingerprint and trace.
  void RecordClient(std::string_view actor, uint64_t content, std::string_view text);
  /// Anything else the harness does that is part of the run.
  void RecordNote(std::string_view actor, uint64_t content, std::string_view text);
  /// Count of every fault by name, those of disks as "disk_<name>". Zeros included.
  std::map<std::string, uint64_t> FaultCounts() const;
  uint64_t FaultCount(WorldFault fault) const;
  /// Hits by probe name; only those that were hit.
  std::map<std::string, uint64_t> ProbeHits() const;
  /// How often this one was, and in which machine last.
  ProbeSighting SightingOf(std::string_view probe) const;
  /// For the harness: what it hits counts among the run's.
  Probes& probes();
  /// Buggify sites that bent something, with how often.
  std::map<std::string, uint64_t> BuggifyHits() const;
  /// Names of ChoiceOptions::latencies at which nothing was sent so far, sorted.
  std::vector<std::string> UnusedLatencies() const;
  const Choices& choices() const;
  /// For harness code that wants to write lines of its own; may be null.
  Trace* trace() const;
  /// Seed, scenario, time, events, nodes: what a failure report begins with.
  std::string Describe() const;

 private:
  std::unique_ptr<WorldCore> core_;
};

}  // namespace orrery::sim
