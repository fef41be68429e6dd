#include <fmt/core.h>

#include "runtime/fiber/long_work.h"
#include "txn/coprocessor/executor.h"
#include "txn/coprocessor/support.h"

// Keys of TinySQL and TiDB: "t", the table's number, then "_r" and the row's number, or "_i", the index's number, its
// columns, and the row's number. Numbers are eight bytes that compare as they do.

namespace orrery::cop {
namespace {

constexpr size_t kNumberBytes = 8;
constexpr size_t kRowPrefixBytes = 1 + kNumberBytes + 2;
constexpr size_t kIndexPrefixBytes = kRowPrefixBytes + kNumberBytes;

Status StrangeKey(ByteView key) {
  return Status(StatusCode::kInvalidArgument, "no key of the table: " + Printable(key));
}

class TableScan final : public Executor {
 public:
  TableScan(std::vector<Column> columns, std::unique_ptr<PairSource> source)
      : reader_(std::move(columns)), source_(std::move(source)) {
    for (const Column& column : reader_.columns()) {
      forms_.push_back(column.is_handle ? DatumForm::kOrdered : column.form());
    }
  }

  Result<bool> Next(Row& row) override {
    ORRERY_ASSIGN_OR_RETURN(pair_, source_->Next());
    if (!pair_) return false;
    YieldAfterWork(WorkOfBytes(pair_->value.size()) + forms_.size() / 16);
    const ByteView key = pair_->key;
    if (key.size() != kRowPrefixBytes + kNumberBytes || key.front() != 't' || key.substr(9, 2) != "_r") {
      return StrangeKey(key);
    }
    ORRERY_RETURN_IF_ERROR(reader_.Read(OrderedInt(key.substr(kRowPrefixBytes)), pair_->value, row));
    return true;
  }
  const std::vector<DatumForm>& forms() const override { return forms_; }

 private:
  RowReader reader_;
  std::unique_ptr<PairSource> source_;
  std::optional<StoredPair> pair_;
  std::vector<DatumForm> forms_;
};

/// The row's number stands behind the columns; in a unique index it is the value, unless a column is null.
class IndexScan final : public Executor {
 public:
  IndexScan(std::vector<Column> columns, std::optional<Column> handle, std::unique_ptr<PairSource> source)
      : columns_(std::move(columns)),
        handle_(std::move(handle)),
        source_(std::move(source)),
        unpacked_(columns_.size() + 1),
        forms_(columns_.size(), DatumForm::kOrdered) {
    if (handle_) forms_.push_back(DatumForm::kOrdered);
  }

  Result<bool> Next(Row& row) override {
    ORRERY_ASSIGN_OR_RETURN(pair_, source_->Next());
    if (!pair_) return false;
    YieldAfterWork(WorkOfBytes(pair_->key.size()) + forms_.size() / 16);
    ByteView key = pair_->key;
    if (key.size() < kIndexPrefixBytes || key.front() != 't' || key.substr(9, 2) != "_i") return StrangeKey(key);
    key.remove_prefix(kIndexPrefixBytes);
    row.assign(forms_.size(), Value());
    for (size_t i = 0; i < columns_.size(); ++i) {
      ORRERY_ASSIGN_OR_RETURN(row[i], TakeDatum(&key, unpacked_[i]));
      ORRERY_RETURN_IF_ERROR(columns_[i].Annotate(row[i]));
    }
    if (handle_) {
      ORRERY_ASSIGN_OR_RETURN(row.back(), HandleOf(key));
    }
    return true;
  }
  const std::vector<DatumForm>& forms() const override { return forms_; }

 private:
  Result<Value> HandleOf(ByteView rest) {
    int64_t handle = 0;
    if (rest.empty()) {
      if (pair_->value.size() != kNumberBytes)
        return Unsupported("a unique index whose value is not a row id of 8 bytes");
      handle = static_cast<int64_t>(Decoder(pair_->value).BigEndian64());
    }
    // The row id appears twice if it is also the index's last column.
    for (bool first = true; !rest.empty(); first = false) {
      ORRERY_ASSIGN_OR_RETURN(const Value value, TakeDatum(&rest, unpacked_.back()));
      if (value.kind != Value::Kind::kInt && value.kind != Value::Kind::kUnsigned) return StrangeKey(pair_->key);
      if (!first && value.integer != handle) return Unsupported("an index scan that omits columns before the row id");
      handle = value.integer;
    }
    return handle_->is_unsigned ? Value::Unsigned(static_cast<uint64_t>(handle)) : Value::Int(handle);
  }

  std::vector<Column> columns_;
  std::optional<Column> handle_;
  std::unique_ptr<PairSource> source_;
  std::optional<StoredPair> pair_;
  std::vector<Bytes> unpacked_;
  std::vector<DatumForm> forms_;
};

}  // namespace

Result<std::unique_ptr<Executor>> ScanTable(const tipb::TableScan& scan, const OpenPairs& open,
                                            const std::vector<bool>& used) {
  std::vector<Column> columns;
  for (const tipb::ColumnInfo& info : scan.columns()) {
    columns.push_back(Column::Of(info));
    if (!used.empty()) columns.back().is_used = used.at(columns.size() - 1);
  }
  return std::unique_ptr<Executor>(std::make_unique<TableScan>(std::move(columns), open(scan.desc())));
}

Result<std::unique_ptr<Executor>> ScanIndex(const tipb::IndexScan& scan, const OpenPairs& open) {
  std::vector<Column> columns;
  for (const tipb::ColumnInfo& info : scan.columns()) columns.push_back(Column::Of(info));
  std::optional<Column> handle;
  if (!columns.empty() && columns.back().is_handle) {
    handle = std::move(columns.back());
    columns.pop_back();
  }
  return std::unique_ptr<Executor>(
      std::make_unique<IndexScan>(std::move(columns), std::move(handle), open(scan.desc())));
}

}  // namespace orrery::cop
