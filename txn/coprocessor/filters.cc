#include <algorithm>
#include <deque>

#include "runtime/fiber/long_work.h"
#include "txn/coprocessor/executor.h"

namespace orrery::cop {
namespace {

/// What does not change the columns.
class Filter : public Executor {
 public:
  explicit Filter(std::unique_ptr<Executor> source) : source_(std::move(source)) {}
  const std::vector<DatumForm>& forms() const override { return source_->forms(); }
  void Release() override { source_->Release(); }

 protected:
  Executor& source() { return *source_; }

 private:
  std::unique_ptr<Executor> source_;
};

class Selection final : public Filter {
 public:
  Selection(std::unique_ptr<Executor> source, std::vector<Expression> conditions, Context& context)
      : Filter(std::move(source)), conditions_(std::move(conditions)), context_(context) {}

  Result<bool> Next(Row& row) override {
    while (true) {
      ORRERY_ASSIGN_OR_RETURN(const bool more, source().Next(row));
      if (!more) return false;
      context_.BeginRow();
      ORRERY_ASSIGN_OR_RETURN(const bool holds, AllHold(conditions_, row, context_));
      if (holds) return true;
    }
  }

 private:
  std::vector<Expression> conditions_;
  Context& context_;
};

class Limit final : public Filter {
 public:
  Limit(std::unique_ptr<Executor> source, uint64_t limit) : Filter(std::move(source)), left_(limit) {}

  Result<bool> Next(Row& row) override {
    if (left_ == 0) return false;
    --left_;
    return source().Next(row);
  }

 private:
  uint64_t left_;
};

/// Keeps the rows that come first in a heap whose top is the last of them.
class Top final : public Filter {
 public:
  struct Key {
    Expression expression;
    bool descending = false;
  };
  Top(std::unique_ptr<Executor> source, std::vector<Key> keys, uint64_t limit, Context& context)
      : Filter(std::move(source)), keys_(std::move(keys)), limit_(limit), context_(context) {}

  Result<bool> Next(Row& row) override {
    if (!sorted_) ORRERY_RETURN_IF_ERROR(Collect());
    if (next_ == kept_.size()) return false;
    row = kept_[next_++].row.values();
    return true;
  }
  void Release() override {
    for (; !kept_.empty(); kept_.pop_back()) YieldAfterWork();
    Filter::Release();
  }

 private:
  struct Kept {
    KeptRow key;
    KeptRow row;
    uint64_t number;  ///< Equal ones stay in their order.
    size_t memory() const { return key.memory() + row.memory(); }
  };

  bool IsBefore(const Kept& a, const Kept& b) const {
    CountWork(WorkOfBytes(a.key.memory()));
    for (size_t i = 0; i < keys_.size(); ++i) {
      const int order = Compare(a.key.values()[i], b.key.values()[i]);
      if (order != 0) return keys_[i].descending ? order > 0 : order < 0;
    }
    return a.number < b.number;
  }

  Status Collect() {
    const auto before = [this](const Kept& a, const Kept& b) { return IsBefore(a, b); };
    Row row;
    Row key(keys_.size());
    for (uint64_t number = 0; limit_ > 0; ++number) {
      ORRERY_ASSIGN_OR_RETURN(const bool more, source().Next(row));
      if (!more) break;
      context_.BeginRow();
      for (size_t i = 0; i < keys_.size(); ++i) {
        ORRERY_ASSIGN_OR_RETURN(key[i], keys_[i].expression.Evaluate(row, context_));
        ORRERY_ASSIGN_OR_RETURN(key[i], ToSortKey(key[i], context_));
      }
      ORRERY_RETURN_IF_ERROR(context_.CheckMemory(BorrowedBytes(key) + BorrowedBytes(row)));
      Kept kept{.key = KeptRow(key), .row = KeptRow(row), .number = number};
      if (kept_.size() == limit_) {
        if (!before(kept, kept_.front())) continue;
        std::pop_heap(kept_.begin(), kept_.end(), before);
        context_.GiveMemoryBack(kept_.back().memory());
        kept_.pop_back();
      }
      ORRERY_RETURN_IF_ERROR(context_.TakeMemory(kept.memory()));
      kept_.push_back(std::move(kept));
      std::push_heap(kept_.begin(), kept_.end(), before);
    }
    for (auto end = kept_.end(); end != kept_.begin(); --end) {
      std::pop_heap(kept_.begin(), end, before);
      YieldAfterWork();
    }
    sorted_ = true;
    return Status::Ok();
  }

  std::vector<Key> keys_;
  uint64_t limit_;
  Context& context_;
  std::deque<Kept> kept_;
  bool sorted_ = false;
  size_t next_ = 0;
};

}  // namespace

Result<std::unique_ptr<Executor>> Select(std::unique_ptr<Executor> source, const tipb::Selection& selection,
                                         Context& context) {
  std::vector<Expression> conditions;
  for (const tipb::Expr& expr : selection.conditions()) {
    ORRERY_ASSIGN_OR_RETURN(Expression condition, Expression::Of(expr, source->forms().size()));
    conditions.push_back(std::move(condition));
  }
  return std::unique_ptr<Executor>(std::make_unique<Selection>(std::move(source), std::move(conditions), context));
}

std::unique_ptr<Executor> LimitTo(std::unique_ptr<Executor> source, uint64_t limit) {
  return std::make_unique<Limit>(std::move(source), limit);
}

Result<std::unique_ptr<Executor>> TakeTop(std::unique_ptr<Executor> source, const tipb::TopN& top, Context& context) {
  std::vector<Top::Key> keys;
  for (const tipb::ByItem& item : top.order_by()) {
    ORRERY_ASSIGN_OR_RETURN(Expression expression, Expression::Of(item.expr(), source->forms().size()));
    keys.push_back({.expression = std::move(expression), .descending = item.desc()});
  }
  return std::unique_ptr<Executor>(std::make_unique<Top>(std::move(source), std::move(keys), top.limit(), context));
}

}  // namespace orrery::cop
