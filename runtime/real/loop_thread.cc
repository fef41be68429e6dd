#include "runtime/real/loop_thread.h"

#include "runtime/real/real_process.h"

namespace orrery {

LoopThread::LoopThread(std::shared_ptr<RealProcess> process, std::string name, NodeFactory factory)
    : process_(std::move(process)), name_(std::move(name)) {
  thread_ = std::thread([this, factory = std::move(factory)] {
    process_->Run(factory).IgnoreError();
    {
      const std::lock_guard lock(mutex_);
      failure_ = failure();
    }
    RunPending();
  });
}

LoopThread::~LoopThread() {
  Stop().IgnoreError();
}

Status LoopThread::Stop() {
  if (thread_.joinable()) {
    process_->RequestStop();
    thread_.join();
  }
  return failure();
}

Status LoopThread::failure() const {
  const std::optional<Status> reason = process_->exit_reason();
  if (!reason) return Status::Ok();
  return (reason->ok() ? Status(StatusCode::kClosed, "is closed") : *reason).Wrap(name_);
}

void LoopThread::Enqueue(Pending call) {
  std::unique_lock lock(mutex_);
  if (!failure_.ok()) return call(failure_);
  const bool first = pending_.empty();
  pending_.push_back(std::move(call));
  lock.unlock();
  if (first) process_->Post([this] { RunPending(); });
}

void LoopThread::RunPending() {
  std::unique_lock lock(mutex_);
  const std::vector<Pending> calls = std::exchange(pending_, {});
  const Status ended = failure_;
  lock.unlock();
  for (const Pending& call : calls) call(ended);
}

}  // namespace orrery
