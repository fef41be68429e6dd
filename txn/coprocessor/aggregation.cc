#include <fmt/core.h>

#include <cmath>
#include <deque>
#include <map>

#include "runtime/fiber/long_work.h"
#include "txn/coprocessor/decimal.h"
#include "txn/coprocessor/executor.h"
#include "txn/coprocessor/support.h"

namespace orrery::cop {
namespace {

using Kind = Value::Kind;

constexpr int kGroupConcat = 3007;

/// Equal values have the same name, whatever their types.
void AppendName(const Value& value, Bytes& name) {
  if (value.kind == Kind::kUnsigned && value.whole <= INT64_MAX) {
    return AppendDatum(Value::Int(value.integer), DatumForm::kCompact, name);
  }
  if (value.kind == Kind::kReal && value.real == 0) return AppendDatum(Value::Real(0), DatumForm::kCompact, name);
  if (value.kind != Kind::kDecimal) return AppendDatum(value, DatumForm::kCompact, name);
  const Bytes shortest = Decimal::Decode(value.bytes).Shortest().Encode();
  AppendDatum(Value::OfDecimal(shortest), DatumForm::kCompact, name);
}

/// What one function has come to in one group.
struct Gathered {
  int64_t count = 0;  ///< Of values that are not null.
  std::optional<KeptRow> kept;
  Value sum;
  uint64_t bits = 0;  ///< Of BIT_AND: those that some value lacks.
  std::optional<Decimal> decimal_sum;
  Bytes decimal_bytes;

  Value value() const { return kept ? kept->values().front() : Value(); }
};

class Function {
 public:
  static Result<Function> Of(const tipb::Expr& expr, size_t columns) {
    Function function;
    function.type_ = expr.tp();
    function.result_type_ = static_cast<ColumnType>(expr.field_type().tp());
    const bool known = expr.tp() >= tipb::Count && expr.tp() <= tipb::Agg_BitXor && expr.tp() != kGroupConcat;
    if (!known || expr.has_distinct()) {
      return Unsupported(fmt::format("the aggregate function {}{} (tipb.ExprType)", static_cast<int>(expr.tp()),
                                     expr.has_distinct() ? " DISTINCT" : ""));
    }
    if (expr.children_size() != 1) {
      return Status(StatusCode::kInvalidArgument,
                    fmt::format("an aggregate function of {} arguments", expr.children_size()));
    }
    ORRERY_ASSIGN_OR_RETURN(function.argument_, Expression::Of(expr.children(0), columns));
    return function;
  }

  size_t results() const { return type_ == tipb::Avg ? 2 : 1; }

  Status Add(const Row& row, Gathered& gathered, Context& context) const {
    ORRERY_ASSIGN_OR_RETURN(const Value value, argument_.Evaluate(row, context));
    if (type_ == tipb::First) return gathered.count++ == 0 ? Keep(value, gathered, context) : Status::Ok();
    if (value.null()) return Status::Ok();
    ++gathered.count;
    switch (type_) {
      case tipb::Sum:
      case tipb::Avg:
        if (AddsDecimals(value, gathered)) return AddDecimal(value, gathered, context);
        return AddUp(value, gathered.sum, context);
      case tipb::Min:
      case tipb::Max: return KeepExtreme(value, gathered, context);
      case tipb::Count: return Status::Ok();
      default: return AddBits(value, gathered.bits, context);
    }
  }

  /// The row's values live as long as `gathered`.
  void Tell(Gathered& gathered, Row& row) const {
    if (gathered.decimal_sum) {
      gathered.decimal_bytes = gathered.decimal_sum->Encode();
      gathered.sum = Value::OfDecimal(gathered.decimal_bytes);
    }
    if (type_ == tipb::Count || type_ == tipb::Avg) row.push_back(Value::Int(gathered.count));
    if (type_ == tipb::Sum || type_ == tipb::Avg) row.push_back(gathered.sum);
    if (type_ == tipb::Min || type_ == tipb::Max || type_ == tipb::First) row.push_back(gathered.value());
    if (type_ >= tipb::Agg_BitAnd)
      row.push_back(Value::Unsigned(type_ == tipb::Agg_BitAnd ? ~gathered.bits : gathered.bits));
  }

 private:
  static Status Keep(const Value& value, Gathered& gathered, Context& context) {
    if (gathered.kept) context.GiveMemoryBack(gathered.value().bytes.size());
    ORRERY_RETURN_IF_ERROR(context.TakeMemory(value.bytes.size()));
    gathered.kept.emplace(Row{value});
    return Status::Ok();
  }

  Status KeepExtreme(const Value& value, Gathered& gathered, Context& context) const {
    if (value.subtype == Value::Subtype::kEnum || value.subtype == Value::Subtype::kSet) {
      return Unsupported(std::string("MIN or MAX of ") + TypeName(value));  // They go by the members' names.
    }
    ORRERY_ASSIGN_OR_RETURN(const Value key, ToSortKey(value, context));
    ORRERY_ASSIGN_OR_RETURN(const Value best, ToSortKey(gathered.value(), context));
    const int order = Compare(key, best);
    const bool better = type_ == tipb::Min ? order < 0 : order > 0;
    return better || !gathered.kept ? Keep(value, gathered, context) : Status::Ok();
  }

  Status AddBits(const Value& value, uint64_t& bits, Context& context) const {
    ORRERY_ASSIGN_OR_RETURN(const Value integer, ToInteger(value, context));
    const uint64_t more = type_ == tipb::Agg_BitAnd ? ~BitsOf(integer) : BitsOf(integer);
    bits = type_ == tipb::Agg_BitXor ? bits ^ more : bits | more;
    return Status::Ok();
  }

  bool AddsReals(const Value& sum) const { return result_type_ == ColumnType::kDouble || sum.kind == Kind::kReal; }

  /// IF and its like may be a decimal in one row and an integer in another.
  bool AddsDecimals(const Value& value, const Gathered& gathered) const {
    if (AddsReals(gathered.sum)) return false;
    return result_type_ == ColumnType::kNewDecimal || value.kind == Kind::kDecimal || gathered.decimal_sum;
  }

  static Status AddDecimal(const Value& value, Gathered& gathered, Context& context) {
    ORRERY_ASSIGN_OR_RETURN(const Value more, ToDecimal(value, context));
    const Decimal before = gathered.decimal_sum.value_or(Decimal(gathered.sum.integer, 0));
    const Decimal together = cop::Add(before, Decimal::Decode(more.bytes));
    if (together.whole() > Decimal::kDigitsMax || !together.fits()) {
      return OutOfRange("DECIMAL", before.ToString(), Decimal::Decode(more.bytes).ToString(), context);
    }
    gathered.decimal_sum = together;
    return Status::Ok();
  }

  /// Integers as a BIGINT unless a DOUBLE is asked for, everything else as a DOUBLE.
  Status AddUp(const Value& value, Value& sum, Context& context) const {
    if ((value.kind == Kind::kInt || value.kind == Kind::kUnsigned) && !value.temporal() && !AddsReals(sum)) {
      // TinySQL names the greatest BIGINT in the place of a number that is greater still.
      const bool beyond = value.kind == Kind::kUnsigned && value.whole > INT64_MAX;
      const int64_t more = beyond ? INT64_MAX : value.integer;
      const int64_t before = sum.null() ? 0 : sum.integer;
      int64_t together = 0;
      if (beyond || __builtin_add_overflow(before, more, &together)) return OutOfRange("BIGINT", before, more, context);
      sum = Value::Int(together);
      return Status::Ok();
    }
    ORRERY_ASSIGN_OR_RETURN(const Value real, ToReal(value, context));
    const double before = sum.kind == Kind::kReal ? sum.real : static_cast<double>(sum.integer);
    const double together = before + real.real;
    if (!std::isfinite(together)) return OutOfRange("DOUBLE", before, real.real, context);
    sum = Value::Real(together);
    return Status::Ok();
  }

  template <class Number>
  static Status OutOfRange(const char* type, const Number& before, const Number& more, Context& context) {
    return context.Fail(SqlError::kOutOfRange,
                        fmt::format("{} value is out of range in '({}, {})'", type, before, more));
  }

  tipb::ExprType type_ = tipb::Count;
  ColumnType result_type_ = ColumnType::kLongLong;  ///< TiDB sums integers as DECIMAL, TinySQL as BIGINT.
  Expression argument_;
};

class Aggregation final : public Executor {
 public:
  Aggregation(std::unique_ptr<Executor> source, std::vector<Function> functions, std::vector<Expression> keys,
              bool by_order, Context& context)
      : source_(std::move(source)),
        functions_(std::move(functions)),
        keys_(std::move(keys)),
        by_order_(by_order),
        context_(context) {
    size_t columns = keys_.size();
    for (const Function& function : functions_) columns += function.results();
    forms_.assign(columns, DatumForm::kCompact);
  }

  Result<bool> Next(Row& row) override {
    if (by_order_ && next_ > 0) ForgetTold();
    if (!gathered_) ORRERY_RETURN_IF_ERROR(Gather());
    if (next_ == groups_.size()) return false;
    Group& group = groups_[next_++];
    YieldAfterWork(1 + functions_.size());
    row.clear();
    for (size_t i = 0; i < functions_.size(); ++i) functions_[i].Tell(group.gathered[i], row);
    row.insert(row.end(), group.key.values().begin(), group.key.values().end());
    return true;
  }
  const std::vector<DatumForm>& forms() const override { return forms_; }
  void Release() override {
    for (; !groups_.empty(); groups_.pop_back()) YieldAfterWork(1 + functions_.size() / 16);
    for (; !places_.empty(); places_.erase(places_.begin())) YieldAfterWork();
    source_->Release();
  }

 private:
  struct Group {
    KeptRow key;
    std::vector<Gathered> gathered;
    size_t memory = 0;  ///< Without what its functions keep.
  };

  /// By order there are two groups at most: the one that was told, and the one whose first row has ended it.
  void ForgetTold() {
    ORRERY_ASSERT(next_ == 1 && groups_.size() <= 2);
    context_.GiveMemoryBack(groups_.front().memory);
    for (const Gathered& gathered : groups_.front().gathered) context_.GiveMemoryBack(gathered.value().bytes.size());
    groups_.erase(groups_.begin());
    std::erase_if(places_, [](const auto& place) { return place.second == 0; });
    for (auto& [name, place] : places_) place = 0;
    next_ = 0;
  }

  /// All rows; by order, until a second group begins.
  Status Gather() {
    Row row;
    Row key(keys_.size());
    Bytes name;
    while (!by_order_ || groups_.size() < 2) {
      ORRERY_ASSIGN_OR_RETURN(const bool more, source_->Next(row));
      gathered_ = !more;
      if (gathered_) break;
      context_.BeginRow();
      name.clear();
      for (size_t i = 0; i < keys_.size(); ++i) {
        ORRERY_ASSIGN_OR_RETURN(key[i], keys_[i].Evaluate(row, context_));
      }
      ORRERY_RETURN_IF_ERROR(context_.CheckMemory(BorrowedBytes(key)));
      for (Value part : key) {
        if (part.kind == Kind::kBytes) {
          ORRERY_ASSIGN_OR_RETURN(part, ToSortKey(part, context_));
        }
        AppendName(part, name);
      }
      const auto [place, added] = places_.try_emplace(name, groups_.size());
      if (added) {
        groups_.push_back({.key = KeptRow(key), .gathered = std::vector<Gathered>(functions_.size())});
        const size_t gathered = functions_.size() * sizeof(Gathered);
        groups_.back().memory = groups_.back().key.memory() + gathered + 2 * name.size();
        ORRERY_RETURN_IF_ERROR(context_.TakeMemory(groups_.back().memory));
      }
      Group& group = groups_[place->second];
      for (size_t i = 0; i < functions_.size(); ++i) {
        ORRERY_RETURN_IF_ERROR(functions_[i].Add(row, group.gathered[i], context_));
      }
    }
    return Status::Ok();
  }

  std::unique_ptr<Executor> source_;
  std::vector<Function> functions_;
  std::vector<Expression> keys_;
  bool by_order_;
  Context& context_;
  std::vector<DatumForm> forms_;
  std::deque<Group> groups_;
  std::map<Bytes, size_t> places_;  ///< Of groups, by their keys.
  bool gathered_ = false;
  size_t next_ = 0;
};

}  // namespace

Result<std::unique_ptr<Executor>> Aggregate(std::unique_ptr<Executor> source, const tipb::Aggregation& aggregation,
                                            bool by_order, Context& context) {
  const size_t columns = source->forms().size();
  std::vector<Function> functions;
  for (const tipb::Expr& expr : aggregation.agg_func()) {
    ORRERY_ASSIGN_OR_RETURN(Function function, Function::Of(expr, columns));
    functions.push_back(std::move(function));
  }
  std::vector<Expression> keys;
  for (const tipb::Expr& expr : aggregation.group_by()) {
    ORRERY_ASSIGN_OR_RETURN(Expression key, Expression::Of(expr, columns));
    keys.push_back(std::move(key));
  }
  return std::unique_ptr<Executor>(
      std::make_unique<Aggregation>(std::move(source), std::move(functions), std::move(keys), by_order, context));
}

}  // namespace orrery::cop
