#include "faults/readback/read_back.h"

#include <fmt/core.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "faults/readback/checked_engine.h"
#include "faults/readback/checked_reads.h"
#include "faults/readback/leftovers.h"
#include "faults/scenario/run_features.h"
#include "runtime/base/probe.h"
#include "runtime/fiber/scheduler.h"
#include "runtime/rocks_host.h"
#include "runtime/runtime.h"
#include "sim/heap_account.h"
#include "sim/machine_keys.h"
#include "sim/world.h"
#include "storage/blocking_reader.h"
#include "storage/cache/version_keys.h"
#include "storage/recovery_mark.h"
#include "storage/store_ident.h"

namespace orrery::faults {
namespace {

/// Of each family in one audit. Each audit takes other rows.
constexpr size_t kAuditedPointsMax = 32;
/// An audit is paid for by as much weight of writes (WrittenRows::weight), and each look counts as so much.
constexpr uint64_t kAuditCreditPerLook = 200;

std::optional<StoreIdent> StoredIdentOf(sim::World& world, NodeId node) {
  const sim::SimDisk& disk = world.DiskOf(node);
  const std::optional<ByteView> stored = disk.Peek(kStoreIdentFile);
  const std::optional<Bytes> content = stored ? world.KeysOf(node).ContentOf(disk, *stored) : std::nullopt;
  const Result<StoreIdent> ident = DecodeStoreIdent(content.value_or(Bytes()));
  return ident.ok() ? std::optional(*ident) : std::nullopt;
}

NodeId MachineOf(sim::World& world, const Runtime& runtime) {
  for (const NodeId node : world.nodes()) {
    if (world.IsUp(node) && &world.RuntimeOf(node).scheduler == &runtime.scheduler) return node;
  }
  ORRERY_UNREACHABLE("an engine was opened outside of the world");
}

/// Reads all rows of one open engine. Nothing suspends.
class EngineAuditor {
 public:
  EngineAuditor(sim::World& world, NodeId node, Runtime& runtime, std::shared_ptr<WrittenRows> rows,
                ViolationSink report)
      : world_(world),
        node_(node),
        disk_(world.DiskOf(node)),
        runtime_(runtime),
        rows_(std::move(rows)),
        report_(std::move(report)) {}

  /// Finds out what the last process has left, or adopts that, and audits it. False if damage hides the answer.
  bool OnOpen(Engine& engine, const std::string& folder, bool adopts) {
    Result<std::string> wrong = std::string();
    ReadRows(engine, [&](EngineReader& stored) {
      if (!adopts) {
        wrong = rows_->Recover(stored);
      } else if (const Status adopted = rows_->Adopt(stored); !adopted.ok()) {
        wrong = adopted;
      }
    });
    if (!wrong.ok()) return false;
    if (!wrong->empty()) report_("stored-prefix", "the opened engine holds no prefix of its writes: " + *wrong, "");
    ORRERY_PROBE(world_.probes(), "faults.read_back.after_open");
    Audit(engine, ReadCheck::LogRows::kJudged, ReadCheck::DeferredRows::kJudged);
    ReadFreely([&] { Complain(FindEngineLeftover(engine, disk_, folder)); });
    return true;
  }

  /// As EngineChecks::look. Every flush, compaction and ingestion of the engine itself ends with a sync of the
  /// manifest.
  void Look(Engine& engine, bool was_rewritten) {
    is_due_ = is_due_ || was_rewritten || ManifestSyncs() != audited_manifest_syncs_;
    next_audit_weight_ -= std::min(next_audit_weight_, kAuditCreditPerLook);
    if (!is_due_ || rows_->written_weight() < next_audit_weight_ || disk_.frozen()) return;
    ORRERY_PROBE(world_.probes(), "faults.read_back.after_background_work");
    Audit(engine, ReadCheck::LogRows::kIgnored, ReadCheck::DeferredRows::kIgnored);
  }

 private:
  uint64_t ManifestSyncs() const { return disk_.done(sim::DiskOpKind::kSync, sim::PathClass::kManifest); }

  void Audit(Engine& engine, ReadCheck::LogRows log_rows, ReadCheck::DeferredRows deferred_rows) {
    is_due_ = false;
    audited_manifest_syncs_ = ManifestSyncs();
    next_audit_weight_ = rows_->written_weight() + rows_->weight();
    ++audits_;
    const ReadCheck check(rows_->Present(), log_rows, report_, deferred_rows);
    ReadRows(engine, [&](BlockingReader& stored) {
      AuditRecentScans(stored, check);
      for (int family = 0; family < kColumnFamilyCount; ++family) {
        AuditFamily(stored, static_cast<ColumnFamily>(family), check);
      }
      for (const auto& [family, key] : rows_->deleted()) check.OnGet(family, key, stored.Get(family, key));
    });
    ReadFreely([&] {
      const ReadCheck with_journal(rows_->Present(), ReadCheck::LogRows::kJudged, report_, deferred_rows);
      NoteOutcome(with_journal.ScanNow(engine, {ColumnFamily::kRaft, {}, {}}, [](ByteView, ByteView) { return true; }));
      const std::optional<Leftover> leftover = FindRegionLeftover(*rows_);
      if (leftover && !IsBeingRecovered()) Complain(leftover);
    });
  }

  void AuditFamily(EngineReader& stored, ColumnFamily family, const ReadCheck& check) {
    const KeyRange all{family, {}, {}};
    const std::unique_ptr<EngineIterator> walk = CheckIterator(stored.NewIterator(all), all, check);
    for (walk->SeekToFirst(); walk->Valid();) walk->Next();
    for (walk->SeekToLast(); walk->Valid();) walk->Prev();
    NoteOutcome(walk->status());
    const WrittenRows::Table& written = rows_->table(family);
    const size_t stride = written.size() / kAuditedPointsMax + 1;
    size_t number = audits_;
    for (const auto& [key, value] : written) {
      if (++number % stride == 0) check.OnGet(family, key, stored.Get(family, key));
    }
  }

  /// Scans from just before the timestamps of a version that exists and of one that was deleted.
  void AuditRecentScans(BlockingReader& stored, const ReadCheck& check) {
    const KeyRange all{ColumnFamily::kWrite, {}, {}};
    const auto scan_for = [&](ByteView version) {
      const uint64_t after = std::max<uint64_t>(TimestampOfVersion(version), 2) - 1;
      const std::unique_ptr<EngineIterator> walk =
          CheckIterator(stored.NewRecentScan(all, after), all, check, false, after);
      for (walk->SeekToFirst(); walk->Valid();) walk->Next();
      NoteOutcome(walk->status());
    };
    const WrittenRows::Table& written = rows_->table(all.family);
    if (!written.empty()) scan_for(std::next(written.begin(), static_cast<ptrdiff_t>(audits_ % written.size()))->first);
    const auto& deleted = rows_->deleted();
    const auto last = std::ranges::find(deleted.rbegin(), deleted.rend(), all.family, &WrittenRows::Key::first);
    if (last != deleted.rend()) scan_for(last->second);
  }

  /// `orrery recover` rebuilds the replicas in several steps, and no store opens the directory meanwhile.
  bool IsBeingRecovered() const {
    const std::optional<StoreIdent> ident = StoredIdentOf(world_, node_);
    return ident && ident->cluster.starts_with(kRecoveryMark);
  }

  void NoteOutcome(const Status& read) {
    if (read.code() == StatusCode::kCorruption) ORRERY_PROBE(world_.probes(), "faults.read_back.met_damage");
  }

  void Complain(const std::optional<Leftover>& leftover) const {
    if (leftover) report_("stored-leftover", leftover->words, leftover->kind);
  }

  void ReadFreely(FunctionRef<void()> read) {
    Scheduler::CallOnMainStack([&] {
      const sim::HeapAccount::Scope of_the_harness(0);
      disk_.SetReadsFree(true);
      read();
      disk_.SetReadsFree(false);
    });
  }

  void ReadRows(Engine& engine, FunctionRef<void(BlockingReader&)> read) {
    const std::unique_ptr<EngineSnapshot> snapshot = engine.TakeSnapshot();
    ReadFreely([&] {
      const RocksScope scope(runtime_.rocks);
      BlockingReader reader(*snapshot);
      read(reader);
    });
  }

  sim::World& world_;
  const NodeId node_;
  sim::SimDisk& disk_;
  Runtime& runtime_;
  const std::shared_ptr<WrittenRows> rows_;
  const ViolationSink report_;
  bool is_due_ = false;
  uint64_t audited_manifest_syncs_ = 0;
  uint64_t next_audit_weight_ = 0;
  size_t audits_ = 0;
};

}  // namespace

ReadBack::ReadBack(sim::World& world, ViolationSink report) : world_(world), report_(std::move(report)) {
  if (HasFeature(world.choices(), kReadsBack)) world_.WrapEngines(this);
}

ReadBack::~ReadBack() {
  world_.WrapEngines(nullptr);
}

std::unique_ptr<Engine> ReadBack::Wrap(Runtime& runtime, const EngineOptions& options, std::unique_ptr<Engine> engine) {
  const NodeId node = MachineOf(world_, runtime);
  const sim::SimDisk& disk = world_.DiskOf(node);
  // The process of a frozen disk ends with this event, and can change nothing any more.
  if (disk.frozen()) return engine;
  const std::optional<StoreIdent> ident = StoredIdentOf(world_, node);
  if (!ident) return engine;

  Directory& directory = directories_[node];
  const bool is_new = std::exchange(directory.incarnation, ident->incarnation) != ident->incarnation;
  const bool was_put_back = std::exchange(directory.put_backs, disk.put_backs()) != disk.put_backs();
  const bool adopts = was_put_back || (!is_new && directory.rows == nullptr);
  if (is_new || adopts) directory.rows = std::make_shared<WrittenRows>();

  const ViolationSink report = [this, &disk, node](std::string invariant, const std::string& words, std::string kind) {
    if (!disk.frozen())
      report_(std::move(invariant), fmt::format("store {}: {}", node.value(), words), std::move(kind));
  };
  const auto auditor = std::make_shared<EngineAuditor>(world_, node, runtime, directory.rows, report);
  if (!auditor->OnOpen(*engine, options.folder, adopts)) {
    ORRERY_PROBE(world_.probes(), "faults.read_back.hidden_by_damage");
    directory.rows = nullptr;
    return engine;
  }
  return CheckEngine(
      runtime, std::move(engine),
      {.rows = directory.rows, .report = report, .look = std::bind_front(&EngineAuditor::Look, auditor)});
}

}  // namespace orrery::faults
