#include "raft/region/log/row_portions.h"

#include <utility>

#include "runtime/fiber/long_work.h"

namespace orrery {
namespace {

class SharedSnapshot final : public EngineSnapshot {
 public:
  explicit SharedSnapshot(std::shared_ptr<EngineSnapshot> state) : state_(std::move(state)) {}

  Result<std::optional<Bytes>> Get(ColumnFamily family, ByteView key) override { return state_->Get(family, key); }
  std::optional<Result<std::optional<Bytes>>> TryGet(ColumnFamily family, ByteView key) override {
    return state_->TryGet(family, key);
  }
  std::unique_ptr<EngineIterator> NewIterator(const KeyRange& range) override { return state_->NewIterator(range); }
  Status ScanNow(const KeyRange& range, FunctionRef<bool(ByteView, ByteView)> visit) override {
    return state_->ScanNow(range, visit);
  }

 private:
  std::shared_ptr<EngineSnapshot> state_;
};

}  // namespace

std::unique_ptr<EngineSnapshot> ShareSnapshot(std::shared_ptr<EngineSnapshot> state) {
  return std::make_unique<SharedSnapshot>(std::move(state));
}

size_t WorkOfRows(size_t rows, size_t bytes) {
  constexpr size_t kRowUnits = 2;
  return rows * kRowUnits + WorkOfBytes(bytes);
}

RowPortions::RowPortions(Engine& engine, NextRows next, std::vector<Payload> payloads,
                         std::vector<WriteBatch::Origin> origins)
    : next_(std::move(next)),
      payloads_(std::move(payloads)),
      origins_(std::move(origins)),
      before_(engine.TakeSnapshot()) {}

Status RowPortions::WriteNext(Committer& committer) {
  ORRERY_ASSERT(!done());
  if (portion_.empty()) {
    portion_.SetOrigins(origins_);
    has_more_ = next_(portion_);
    portion_.SetOrigins({});
  }
  ORRERY_RETURN_IF_ERROR(committer.TryApply(portion_));
  CountWork(WorkOfRows(portion_.count(), portion_.size_bytes()));
  portion_.Clear();
  return Status::Ok();
}

std::unique_ptr<EngineSnapshot> RowPortions::StateBefore() const {
  return ShareSnapshot(before_);
}

}  // namespace orrery
