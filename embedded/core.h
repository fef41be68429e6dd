#pragma once

#include <memory>
#include <optional>

#include "embedded/writer.h"
#include "storage/engine_options.h"

namespace orrery {
class GuardedDisk;
class MetricsText;
}  // namespace orrery

namespace orrery::embedded {

class Collector;

struct CoreOptions {
  EngineOptions engine;
  bool create = true;  ///< Makes a database where there is none; else kNotFound.
  bool sync = true;    ///< False: a write is acknowledged before it is on the disk. A crash of the process loses none.
  /// For how long what is replaced or deleted can still be read as of then. 0: not at all.
  Duration retention = minutes(10);
  /// Pause between two searches for what has expired or is older than that. Positive.
  Duration collect_pause = seconds(5);

  /// kInvalidArgument naming the field.
  Status Validate() const;
};

/// An embedded database without its threads: all on one event loop, in either world. Dies before the loop does; who
/// still reads its states keeps the engine open.
class Core {
 public:
  /// Suspends. kWrongTarget, kInvalidArgument, kNotFound: the folder, see ClaimFolder; else as OpenRocksEngine. `world`
  /// is kept as long as the engine is open.
  static Result<std::unique_ptr<Core>> Open(Runtime& runtime, const CoreOptions& options,
                                            std::shared_ptr<void> world = nullptr);
  ~Core();
  Core(const Core&) = delete;
  Core& operator=(const Core&) = delete;

  /// The newest state. Never suspends. On the loop: other threads ask the timeline.
  Moment Now();
  /// Hands a write in. Requires: LookBehind, if versions are kept. Errors go to `done`, as Writer has them. Never
  /// suspends.
  void Submit(Write write, Writer::Done done) { writer_->Submit(std::move(write), std::move(done)); }
  /// LookBehind and Submit, and waits. Suspends.
  Result<Timestamp> Commit(Write write);
  /// Whatever was acknowledged is on the disk on return. Suspends.
  Status Sync() { return committer_->Commit(WriteBatch(), Durability::kSync); }
  /// Writes the identity file and the key record anew if they are damaged. A failure is logged. Suspends.
  void RepairSmallFiles();

  /// Rewrites all files without what was deleted or replaced, large values included. One call at a time. kNoSpace: the
  /// disk lacks room for that, and writes go on. Other errors as of Engine::Compact. Suspends.
  Status Compact();
  /// Makes releases that do not know kReservedMark refuse the directory. Call it before the mark is written. Suspends.
  Status RaiseFormat();
  /// As WriteEngineMetrics.
  void WriteMetrics(MetricsText& text);

  Engine& engine() { return *engine_; }
  Runtime& runtime() { return runtime_; }
  const std::shared_ptr<Timeline>& timeline() const { return timeline_; }

 private:
  Core(Runtime& runtime, const CoreOptions& options, std::unique_ptr<GuardedDisk> disk, std::shared_ptr<Engine> engine);
  Status Start(std::shared_ptr<void> world);

  Runtime& runtime_;
  const CoreOptions options_;
  std::unique_ptr<GuardedDisk> disk_;
  std::shared_ptr<Engine> engine_;
  std::shared_ptr<Timeline> timeline_;
  std::optional<Committer> committer_;
  std::optional<Writer> writer_;
  std::unique_ptr<Collector> collector_;
};

/// Fills in what the keys hold, which the writer needs where old versions are kept. `reader` reads write.seen. May
/// suspend in a fiber.
Status LookBehind(EngineReader& reader, Write& write);

/// The state as it was at `at`. kInvalidArgument: that is later than `now`, or versions of that time may be gone.
Result<Moment> AsOf(Moment now, Timestamp at);

}  // namespace orrery::embedded
