#include "embedded/database_loop.h"

#include <utility>

#include "embedded/database_path.h"
#include "runtime/fiber/domain.h"
#include "runtime/fiber/task_group.h"
#include "runtime/process.h"
#include "runtime/real/real_clock.h"
#include "runtime/real/real_process.h"

namespace orrery::embedded {

class DatabaseLoop::CoreNode final : public Node {
 public:
  using Opened = Result<std::shared_ptr<Timeline>>;

  explicit CoreNode(Runtime& runtime) : runtime_(runtime), works_(runtime.domain, "works", SIZE_MAX) {}

  /// A failure ends the node, without a reply.
  void Open(const CoreOptions& options, std::shared_ptr<void> world, LoopThread::Reply<Opened> reply) {
    opening_ = runtime_.domain.Spawn("open", [this, options, world = std::move(world), reply = std::move(reply)] {
      Result<std::unique_ptr<Core>> core = Core::Open(runtime_, options, world);
      if (!core.ok()) return runtime_.process.Exit(core.status());
      core_ = std::move(core).value();
      reply(core_->timeline());
    });
  }
  void RequestStop() override {
    if (core_ == nullptr) return runtime_.process.Exit(Status::Ok());
    closing_ = runtime_.domain.Spawn("close", [this] {
      core_->RepairSmallFiles();
      runtime_.process.Exit(core_->Sync());
    });
  }
  /// `work` outlives the last copy of `reply`.
  void Run(const std::function<Status(Core&)>& work, LoopThread::Reply<Status> reply) {
    std::ignore = works_.TrySpawn("work", [this, &work, reply = std::move(reply)] { reply(work(*core_)); });
  }
  Core& core() { return *core_; }

 private:
  Runtime& runtime_;
  std::unique_ptr<Core> core_;
  TaskGroup works_;
  Task opening_;
  Task closing_;
};

DatabaseLoop::DatabaseLoop(const std::string& path, std::shared_ptr<RealProcess> process)
    : thread_(std::move(process), path, [this](Runtime& runtime) {
        auto node = std::make_unique<CoreNode>(runtime);
        node_ = node.get();
        return node;
      }) {}

Result<std::unique_ptr<DatabaseLoop>> DatabaseLoop::Start(const std::string& path, const CoreOptions& options,
                                                          const encryption::Options& keys, FileFaults faults) {
  ORRERY_RETURN_IF_ERROR(options.Validate());
  ORRERY_RETURN_IF_ERROR(CheckDatabasePath(path, options.create, keys));
  RealOptions real{.cluster = ClusterId(1), .node = NodeId(1), .data_directory = path, .encryption = keys};
  real.file_faults = std::move(faults);
  real.log.level = LogLevel::kError;
  Result<std::unique_ptr<RealProcess>> created = RealProcess::Create(real);
  ORRERY_RETURN_IF_ERROR(created.status().Wrap(path));
  const std::shared_ptr<RealProcess> process = std::move(created).value();
  std::unique_ptr<DatabaseLoop> loop(new DatabaseLoop(path, process));
  const std::optional<CoreNode::Opened> opened =
      loop->thread_.Call<CoreNode::Opened>([&](auto reply) { loop->node_->Open(options, process, std::move(reply)); });
  if (!opened) return loop->thread_.Stop();
  ORRERY_ASSIGN_OR_RETURN(loop->timeline_, *opened);
  return loop;
}

Moment DatabaseLoop::Now() {
  RealClock clock;  // Of this thread; the clocks underneath are those of the loop.
  return timeline_->Now(ReadClocks(clock));
}

Status DatabaseLoop::Run(const std::function<Status(Core&)>& work) {
  const std::optional<Status> outcome =
      thread_.Call<Status>([this, &work](auto reply) { node_->Run(work, std::move(reply)); });
  if (outcome) return *outcome;
  const Status ended = failure();
  return ended.ok() ? Status(StatusCode::kIoError, "the database has stopped writing") : ended;
}

Result<Timestamp> DatabaseLoop::Commit(Write write) {
  std::optional<Result<Timestamp>> outcome = thread_.Call<Result<Timestamp>>(
      [this, &write](auto reply) { node_->core().Submit(std::move(write), std::move(reply)); });
  if (outcome) return *std::move(outcome);
  return Status(StatusCode::kUnknownOutcome, "the database has ended: it may be there after the next open");
}

}  // namespace orrery::embedded
