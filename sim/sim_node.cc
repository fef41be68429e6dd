#include "sim/sim_node.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "runtime/fiber/turn.h"
#include "sim/disk/sim_disk.h"
#include "sim/node_boot.h"
#include "sim/rocks/sim_rocks_host.h"
#include "sim/trace.h"

namespace orrery::sim {
namespace {

constexpr int64_t kNever = std::numeric_limits<int64_t>::max();
/// A job of RocksDB's background starts within this time of being queued.
constexpr Duration kBackgroundSpread = milliseconds(2);
/// Half of the turns that fit into the span at a microsecond each.
constexpr Duration kBusyLoopSpan = milliseconds(100);
constexpr uint64_t kBusyLoopTurns = 50'000;
/// The trace tells of a standstill from this length on, because the process itself does not know its cause.
constexpr Duration kReportedStandstill = milliseconds(100);

std::unique_ptr<SimDisk> MakeDisk(WorldCore& core, const Actor& actor, const NodeOptions& options, Probes& probes) {
  const Random random = core.choices.Of(ChoiceStream::kDisk, actor.name);
  return std::make_unique<SimDisk>(SimDiskOptions{.random = random,
                                                  .capacity_bytes = options.disk_capacity_bytes,
                                                  .latency = options.disk_latency,
                                                  .sector_bytes = DrawSectorBytes(random),
                                                  .probes = &probes,
                                                  .header_bytes = options.encrypts ? encryption::kHeaderBytes : 0});
}

void ObserveDisk(WorldCore& core, SimDisk& disk, Actor& actor, uint64_t& bytes_written) {
  disk.SetObserver([&core, &actor, &bytes_written](const DiskOp& op) {
    if (op.kind == DiskOpKind::kWrite) bytes_written += op.length;
    uint64_t content = HashCombine(static_cast<uint64_t>(op.kind), op.path_hash);
    content = HashCombine(HashCombine(content, op.offset), op.length);
    content = HashCombine(HashCombine(content, op.content_hash), static_cast<uint64_t>(op.outcome));
    core.Record(EventKind::kDisk, actor, content);
    core.last_activity = core.now();
    if (core.tracing()) [[unlikely]] {
      core.TraceEvent(EventKind::kDisk, actor,
                      fmt::format("{} {} at {} +{} {}", DiskOpKindName(op.kind), op.path, op.offset, op.length,
                                  StatusCodeName(op.outcome)));
    }
  });
  if (!core.tracing()) return;
  disk.WatchLosses([&core, &actor](const FileLoss& loss) {
    core.options.trace->Line(core.now(), 0, actor.name, loss.synced_bytes > 0 ? "lost" : "dropped", loss.ToString());
  });
}

}  // namespace

/// The loop wakes for a timer, for what has gathered, or for fibers that yielded.
class SimNode::WakeEvent final : public Event {
 public:
  explicit WakeEvent(SimNode& node) : node_(node) {}
  ~WakeEvent() override { node_.core_.queue.Cancel(this); }
  void Fire() override { node_.OnWake(); }

 private:
  SimNode& node_;
};

class SimNode::BackgroundEvent final : public Event {
 public:
  explicit BackgroundEvent(SimNode& node) : node_(node) {}
  ~BackgroundEvent() override { node_.core_.queue.Cancel(this); }
  void Fire() override { node_.OnBackground(); }

 private:
  SimNode& node_;
};

SimNode::SimNode(WorldCore& core, NodeId id, NodeFactory factory, NodeOptions options)
    : core_(core),
      id_(id),
      options_(std::move(options)),
      actor_(core.ActorOf(options_.name)),
      factory_(std::move(factory)),
      clock_(options_.clock, core.choices, actor_.hash, core.options.wall_epoch),
      disk_probes_(core.choices, id_, actor_.hash, core.probe_hits, core.bends, core.ended_sites),
      disk_(MakeDisk(core, actor_, options_, disk_probes_)),
      keys_(core.choices.Of(ChoiceStream::kDisk, actor_.name).Split("keys"), options_.encrypts),
      wake_(std::make_unique<WakeEvent>(*this)),
      background_(std::make_unique<BackgroundEvent>(*this)) {
  ObserveDisk(core, *disk_, core.ActorOf(actor_.name + "/disk"), bytes_written_);
  disk_->ChooseFreezes(std::bind_front(&SimNode::ChooseCrash, this));
}

SimNode::~SimNode() {
  ORRERY_ASSERT(!up());
}

NodeCost SimNode::Cost() const {
  return {.bytes_written = bytes_written_,
          .bytes_sent = bytes_sent_,
          .heap_bytes = heap_.held_bytes(),
          .heap_bytes_peak = heap_.peak_bytes(),
          .queued_bytes = up() ? boot_->network.TotalQueuedBytes() : 0,
          .waiting_events = backlog_.size()};
}

void SimNode::Boot() {
  ORRERY_ASSERT(!up());
  if (boots_ == 0 || !powered_) clock_.StartMachine(++machine_life_, core_.now());
  powered_ = true;
  paused_ = false;
  looked_at_.reset();
  ++boots_;
  busy_until_ = core_.now();
  jobs_until_ = slow_jobs_until_ = core_.now();
  if (boots_ > 1) core_.CountFault(WorldFault::kRestart);
  if (disk_->frozen()) disk_->Boot();  // A new disk is live.
  boot_ = std::make_unique<NodeBoot>(core_, *this, boots_);
  if (options_.knows_everyone) {
    for (const auto& [id, node] : core_.nodes) boot_->addresses.Set(id, node->actor().name + ":7000");
  }
  core_.Record(EventKind::kBoot, boot_->actor, boots_);
  if (core_.tracing()) {
    core_.TraceEvent(
        EventKind::kBoot, boot_->actor,
        fmt::format("clock {} s, drift {} ppb", FormatSeconds(MonotonicNow().nanos()), clock_.drift_ppb()));
  }
  core_.network->OnBoot(*this);
  if (const Duration held_up(last_turn_end_ - core_.now()); held_up >= kReportedStandstill) {
    ORRERY_LOG(boot_->log, LogLevel::kWarn, "simulator", "a pause of an earlier process holds this one up for {} ms",
               held_up / milliseconds(1));
  }
  RunTurn([this] {
    JumpAhead(Duration(std::max<int64_t>(last_turn_end_ - core_.now(), 0)));
    Result<std::unique_ptr<encryption::EncryptedRuntime>> opened = keys_.Boot(boot_->runtime);
    if (!opened.ok()) return boot_->process.Exit(opened.status());
    boot_->encrypted = *std::move(opened);
    boot_->node = factory_(boot_->encrypted != nullptr ? boot_->encrypted->runtime() : boot_->runtime);
  });
}

void SimNode::FireTimers() {
  const Instant now = boot_->clock.Now();
  if (boot_->scheduler.NextTimer() <= now) {
    core_.Record(EventKind::kTimer, boot_->actor, static_cast<uint64_t>(now.nanos()));
    if (core_.tracing()) [[unlikely]]
      core_.TraceEvent(EventKind::kTimer, boot_->actor, fmt::format("clock {}", FormatSeconds(now.nanos())));
  }
  boot_->scheduler.FireTimers(now);
}

void SimNode::RunFibers() {
  if (!holds_.filter) return void(boot_->scheduler.RunReady());
  RunReadyExcept(boot_->scheduler, [this](const Fiber& fiber) {
    const bool is_held = holds_.filter(fiber);
    holds_.any |= is_held;
    return is_held;
  });
}

void SimNode::OfferHeldFibers() {
  Deliver([this] {
    holds_.any = false;
    ReleaseHeldFibers(boot_->scheduler);
  });
}

void HoldFibers(Runtime& runtime, FiberFilter filter) {
  dynamic_cast<SimProcess&>(runtime.process).boot().sim_node().HoldFibers(std::move(filter));
}

void OfferHeldFibers(Runtime& runtime) {
  dynamic_cast<SimProcess&>(runtime.process).boot().sim_node().OfferHeldFibers();
}

void SimNode::RunTurn(FunctionRef<void()> code) {
  ORRERY_ASSERT(up());
  ORRERY_ASSERT(!core_.turn_running);
  core_.turn_running = true;
  in_turn_ = true;
  turn_offset_ = 0;
  boot_->clock.BeginTurn(looked_at_ ? *looked_at_ : clock_.MonotonicAt(core_.now()));
  looked_at_.reset();
  {
    const InsideNode inside(this);
    const HeapAccount::Scope heap(heap_.id());
    FireTimers();
    code();
    RunFibers();
  }
  in_turn_ = false;
  core_.turn_running = false;
  if (disk_->debt() >= kReportedStandstill) {
    ORRERY_LOG(boot_->log, LogLevel::kWarn, "simulator", "the event loop stands still while it waits for the disk");
  }
  const Duration cost = options_.turn_cost + Duration(turn_offset_) + disk_->TakeDebt();
  last_turn_end_ = std::max(last_turn_end_, turn_now());
  turn_offset_ = 0;
  busy_until_ = core_.now() + cost.count();
  Settle();
}

Duration SimNode::RunBeside(FunctionRef<void()> code) {
  const Duration of_loop = disk_->TakeDebt();
  const bool was_in_turn = std::exchange(in_turn_, false);  // A fiber that is killed has its job run at once.
  {
    const InsideNode inside(this);
    const HeapAccount::Scope heap(heap_.id());
    code();
  }
  in_turn_ = was_in_turn;
  const Duration cost = disk_->TakeDebt();
  disk_->Charge(of_loop);
  jobs_until_ = std::max(jobs_until_, core_.now() + cost.count());
  if (disk_->slow()) slow_jobs_until_ = std::max(slow_jobs_until_, core_.now() + cost.count());
  return cost;
}

void SimNode::Settle() {
  if (!up() || in_turn_) return;
  // First, because the process may have answered the failure of its frozen disk with an exit.
  if (chosen_crash_.has_value()) return CrashInDisk(*chosen_crash_);
  if (boot_->process.reason().has_value()) return FinishExit();
  if (crash_in_disk_.has_value() && disk_->frozen()) return CrashInDisk(*crash_in_disk_);
  ArmWake();
  ArmBackground(Duration(0));
}

std::optional<CrashPoint> SimNode::ChooseCrash(DiskOpKind kind, std::string_view path) {
  if (!up() || !core_.crash_chooser) return std::nullopt;
  const HeapAccount::Scope of_the_harness(0);
  const std::optional<DiskCrash> crash = core_.crash_chooser(id_, kind, path);
  if (!crash) return std::nullopt;
  chosen_crash_ = crash->kind;
  return crash->point;
}

void SimNode::CrashInDisk(CrashKind kind) {
  core_.RecordFault(WorldFault::kCrashInDisk, actor_, static_cast<uint64_t>(kind), CrashKindName(kind));
  Crash(kind);
}

void SimNode::ArmWake() {
  int64_t at = kNever;
  if (!backlog_.empty() || boot_->scheduler.HasReady()) {
    at = std::max(busy_until_, core_.now());
  } else if (const Instant next = boot_->scheduler.NextTimer(); next != Instant::Max()) {
    at = std::max({clock_.ReachedAt(next), busy_until_, core_.now()});
  }
  if (paused_) at = kNever;  // Resume() arms again.
  if (wake_->queued()) {
    if (wake_at_ == at) return;
    core_.queue.Cancel(wake_.get());
  }
  if (at == kNever) return;
  wake_at_ = at;
  core_.Schedule(wake_.get(), boot_->actor, at);
}

void SimNode::OnWake() {
  if (!up() || paused_) return;
  if (!backlog_.empty()) return DrainBacklog();
  CountOwnTurn();
  RunTurn([] {});
}

void SimNode::CountOwnTurn() {
  if (boot_->scheduler.NextTimer() <= MonotonicNow()) return;
  if (core_.now() - own_turns_.since > kBusyLoopSpan.count()) {
    own_turns_.since = core_.now();
    own_turns_.count = 0;
  }
  if (++own_turns_.count == kBusyLoopTurns) core_.restless = this;
}

/// A loop that was busy finds everything at once. It may handle the input before it looks at its timers, or after.
void SimNode::DrainBacklog() {
  const uint64_t word = core_.choices.Word(ChoiceStream::kSchedule, actor_.hash, static_cast<uint64_t>(core_.now()));
  if ((word & 1) != 0 && !core_.choices.calm(ChoiceStream::kSchedule)) {
    const auto code = std::move(backlog_.front());
    backlog_.pop_front();
    return RunTurn(FunctionRef<void()>(code));
  }
  const auto batch = std::move(backlog_);
  backlog_.clear();
  RunTurn([this, &batch] {
    for (const auto& code : batch) {
      if (boot_->fenced()) return;
      code();
    }
  });
}

void SimNode::ArmBackground(Duration busy) {
  if (boot_->engine == nullptr || background_->queued() || background_parked_) return;
  if (boot_->engine->queued_background_jobs() == 0) return;
  const uint64_t word = core_.choices.Word(ChoiceStream::kOffload, boot_->actor.hash, ++background_choices_);
  const bool calm = core_.choices.calm(ChoiceStream::kOffload);
  const uint64_t wait = calm ? 0 : Choices::Scale(word, static_cast<uint64_t>(kBackgroundSpread.count()));
  core_.Schedule(background_.get(), boot_->actor, core_.now() + busy.count() + static_cast<int64_t>(wait));
}

void SimNode::OnBackground() {
  if (!up()) return;
  if (paused_ || disk_->stuck()) {
    background_parked_ = true;
    return;
  }
  core_.Record(EventKind::kBackground, boot_->actor, boot_->engine->queued_background_jobs());
  core_.last_activity = core_.now();
  if (core_.tracing()) core_.TraceEvent(EventKind::kBackground, boot_->actor, "one job of the engine");
  const Duration cost = RunBeside([this] { boot_->engine->RunOneBackgroundJob(); });
  ArmBackground(cost);
  Settle();
}

void SimNode::Unpark() {
  if (!up() || paused_ || disk_->stuck()) return;
  boot_->offload.Unpark();
  background_parked_ = false;
  Settle();
}

void SimNode::Crash(CrashKind kind) {
  if (!up()) return kind == CrashKind::kPowerLoss ? LosePowerWhileDown() : void();
  const bool power = kind == CrashKind::kPowerLoss;
  core_.CountFault(power ? WorldFault::kPowerLoss : WorldFault::kProcessKill);
  core_.Record(EventKind::kCrash, boot_->actor, static_cast<uint64_t>(kind));
  if (core_.tracing()) core_.TraceEvent(EventKind::kCrash, boot_->actor, CrashKindName(kind));
  EndBoot(kind, true);
}

/// The process ended before, but what it wrote without syncing lived on in the machine's memory.
void SimNode::LosePowerWhileDown() {
  if (boots_ == 0 || !powered_) return;
  core_.CountFault(WorldFault::kPowerLoss);
  core_.Record(EventKind::kCrash, actor_, static_cast<uint64_t>(CrashKind::kPowerLoss));
  if (core_.tracing()) core_.TraceEvent(EventKind::kCrash, actor_, "power_loss while no process ran");
  disk_->LosePower();
  powered_ = false;
}

void SimNode::CrashAtDiskMutation(uint64_t k, CrashKind kind) {
  if (!up()) return;
  crash_in_disk_ = kind;
  disk_->FreezeAtMutation(k);
}

void SimNode::LosePowerInSync(PathClass path_class, uint64_t k) {
  if (!up()) return;
  crash_in_disk_ = CrashKind::kPowerLoss;
  disk_->FreezeAtSync(path_class, k);
}

void SimNode::ForgetCrashInDisk() {
  if (!up()) return;
  crash_in_disk_.reset();
  disk_->FreezeAtMutation(0);
}

void SimNode::EndBoot(CrashKind kind, bool tell_network) {
  boot_->Fence();
  if (kind == CrashKind::kPowerLoss) {
    disk_->LosePower();
    powered_ = false;
  } else {
    disk_->KillProcess();
  }
  disk_->FreezeAtMutation(0);
  crash_in_disk_.reset();
  chosen_crash_.reset();
  core_.queue.Cancel(wake_.get());
  core_.queue.Cancel(background_.get());
  background_parked_ = false;
  backlog_.clear();
  holds_.any = false;
  paused_ = false;
  stop_requested_at_.reset();
  if (tell_network) {
    core_.network->OnDown(*this, kind);
    core_.streams->OnDown(*this, kind);
  }
  boot_.reset();
}

void SimNode::TearDown() {
  if (!up()) return;
  boot_->Fence();
  EndBoot(CrashKind::kProcessKill, false);
}

void SimNode::FinishExit() {
  const Status reason = *boot_->process.reason();
  core_.Record(EventKind::kExit, boot_->actor, static_cast<uint64_t>(reason.code()));
  if (core_.tracing()) core_.TraceEvent(EventKind::kExit, boot_->actor, reason.ToString());
  core_.exits.push_back(NodeExit{id_, boots_, Duration(core_.now()), reason, stop_requested_at_.has_value()});
  EndBoot(CrashKind::kProcessKill, true);
}

void SimNode::RequestStop() {
  if (!up()) return;
  core_.RecordFault(WorldFault::kGracefulStop, actor_, 0, "");
  if (!stop_requested_at_) stop_requested_at_ = Duration(core_.now());
  const uint64_t boot = boots_;
  Deliver([this, boot] {
    if (up() && boots_ == boot && boot_->node != nullptr) boot_->node->RequestStop();
  });
}

void SimNode::Wipe() {
  ORRERY_ASSERT(!up());
  disk_->Wipe();
}

void SimNode::Pause() {
  if (!up() || paused_) return;
  paused_ = true;
  pause_.began = clock_.MonotonicAt(core_.now());
  core_.RecordFault(WorldFault::kPause, actor_, 0, "");
  core_.queue.Cancel(wake_.get());
}

void SimNode::Resume() {
  if (!up() || !paused_) return;
  paused_ = false;
  core_.Record(EventKind::kFault, actor_, Hash64("resume"));
  core_.TraceEvent(EventKind::kFault, actor_, "resume");
  // The loop may have looked at its clock just before it stood still: what gathered is then handled at that time.
  const uint64_t word = core_.choices.Word(ChoiceStream::kClock, actor_.hash, static_cast<uint64_t>(core_.now()));
  if ((word & 1) != 0 && !core_.choices.calm(ChoiceStream::kClock)) {
    looked_at_ = pause_.began;
    core_.RecordFault(WorldFault::kLateTurn, actor_, static_cast<uint64_t>(pause_.began.nanos()), "");
  }
  Unpark();
}

void SimNode::ResumeAfter(Duration span) {
  core_.After(actor_, core_.now() + span.count(), [this, boot = boots_, epoch = pause_.epoch] {
    if (boots_ == boot && pause_.epoch == epoch) Resume();
  });
}

std::string SimNode::DescribeState() const {
  if (!up()) return fmt::format("down after boot {}{}", boots_, powered_ ? "" : ", without power");
  return fmt::format("up, boot {}{}, {} fibers, backlog {}, clock {} s", boots_, paused_ ? ", paused" : "",
                     boot_->scheduler.fiber_count(), backlog_.size(), FormatSeconds(MonotonicNow().nanos()));
}

std::string SimNode::DescribeForCrash() const {
  return fmt::format("in node {} boot {} at virtual time {} s\n{}", actor_.name, boots_, FormatSeconds(core_.now()),
                     core_.Describe());
}

}  // namespace orrery::sim
