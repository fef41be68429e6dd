#include "faults/readback/written_rows.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "sim/heap_account.h"
#include "storage/key_codec.h"

namespace orrery::faults {
namespace {

constexpr size_t kDeletedKeysKept = 32;

size_t FamilyIndex(ColumnFamily family) {
  return static_cast<size_t>(family);
}

uint64_t WeightOfValue(const WrittenRows::Value& value) {
  return value == nullptr ? 0 : 1 + value->size() / 1024;
}

bool IsStoredAs(const Bytes* written, const std::optional<Bytes>& stored) {
  return written == nullptr ? !stored.has_value() : stored == *written;
}

const WrittenRows::Table::value_type* NearestIn(const WrittenRows::Table& table, const WrittenRows::Position& from) {
  auto place = from.forward ? table.begin() : table.end();
  if (from.key) place = from.forward == from.includes_key ? table.lower_bound(*from.key) : table.upper_bound(*from.key);
  if (from.forward) return place == table.end() ? nullptr : &*place;
  return place == table.begin() ? nullptr : &*std::prev(place);
}

void ForEachImported(const WrittenRows::Import& import,
                     FunctionRef<void(const WrittenRows::Key&, const WrittenRows::Value&)> visit) {
  for (size_t family = 0; family < import.changes.size(); ++family) {
    for (const auto& [key, value] : import.changes[family]) visit({static_cast<ColumnFamily>(family), key}, value);
  }
}

}  // namespace

bool RangeHolds(const KeyRange& range, ByteView key) {
  return key >= range.begin && (range.end.empty() || key < range.end);
}

bool IsEnginesOwnRow(ColumnFamily family, ByteView key) {
  return family == ColumnFamily::kMeta &&
         (key == kFormatKey || key == kBootKey || key == kSummaryKey || key.starts_with(kImportPrefix));
}

std::string RowText(ColumnFamily family, ByteView key) {
  return fmt::format(R"(row "{}" of the family "{}")", Printable(key), ColumnFamilyName(family));
}

bool WrittenRows::Import::Covers(ColumnFamily family, ByteView key) const {
  const auto holds = [&](const KeyRange& range) { return range.family == family && RangeHolds(range, key); };
  return std::ranges::any_of(ranges, holds) || changes[FamilyIndex(family)].contains(key);
}

const Bytes* WrittenRows::View::Find(ColumnFamily family, ByteView key) const {
  for (const Table* table : {&earlier_[FamilyIndex(family)], &rows_.table(family)}) {
    if (const auto row = table->find(key); row != table->end()) return row->second.get();
  }
  return nullptr;
}

const WrittenRows::Table::value_type* WrittenRows::View::Nearest(ColumnFamily family, Position from) const {
  while (true) {
    const auto* const now = NearestIn(rows_.table(family), from);
    const auto* const then = NearestIn(earlier_[FamilyIndex(family)], from);
    if (then == nullptr) return now;
    if (now != nullptr && (from.forward ? now->first < then->first : now->first > then->first)) return now;
    if (then->second != nullptr) return then;
    from = {.forward = from.forward, .key = then->first, .includes_key = false};
  }
}

bool WrittenRows::View::IsBeingImported(ColumnFamily family, ByteView key) const {
  return std::ranges::any_of(imports_, [&](const auto& import) { return import->Covers(family, key); });
}

bool WrittenRows::View::HasChanged(ColumnFamily family, ByteView key) const {
  return earlier_[FamilyIndex(family)].contains(key);
}

std::shared_ptr<const WrittenRows::View> WrittenRows::Present() {
  const sim::HeapAccount::Scope of_the_harness(0);
  if (present_ == nullptr) present_ = views_.emplace_back(std::make_shared<View>(*this));
  return present_;
}

void WrittenRows::BeginChange() {
  present_.reset();
  std::erase_if(views_, [](const std::shared_ptr<View>& view) { return view.use_count() == 1; });
}

WrittenRows::Value WrittenRows::Set(ColumnFamily family, ByteView key, Value value) {
  Table& table = tables_[FamilyIndex(family)];
  auto row = table.lower_bound(key);
  if (row == table.end() || row->first != key) row = table.emplace_hint(row, key, nullptr);
  Value replaced = std::exchange(row->second, std::move(value));
  for (const std::shared_ptr<View>& view : views_)
    view->earlier_[FamilyIndex(family)].try_emplace(row->first, replaced);
  weight_ = weight_ + WeightOfValue(row->second) - WeightOfValue(replaced);
  written_weight_ += std::max<uint64_t>(WeightOfValue(row->second), 1);
  if (row->second != nullptr) return replaced;
  if (replaced != nullptr && family != ColumnFamily::kRaft) deleted_.emplace_back(family, key);
  if (deleted_.size() > kDeletedKeysKept) deleted_.pop_front();
  table.erase(row);
  return replaced;
}

std::vector<Bytes> WrittenRows::KeysIn(const KeyRange& range) const {
  std::vector<Bytes> keys;
  const Table& rows = table(range.family);
  for (auto row = rows.lower_bound(range.begin); row != rows.end() && RangeHolds(range, row->first); ++row) {
    keys.push_back(row->first);
  }
  return keys;
}

std::optional<WrittenRows::Key> WrittenRows::Apply(const WriteBatch& batch) {
  const sim::HeapAccount::Scope of_the_harness(0);
  BeginChange();
  ++batches_;
  Undo& undo = unsynced_.emplace_back();
  undo.reserve(batch.count());
  std::optional<Key> forbidden;
  const auto set = [&](ColumnFamily family, ByteView key, Value value) {
    for (const auto& import : imports_) {
      if (import->Covers(family, key)) forbidden.emplace(family, key);
    }
    undo.emplace_back(Key(family, key), Set(family, key, std::move(value)));
  };
  batch.ForEach([&](const WriteBatch::Change& change) {
    if (change.kind == WriteBatch::Kind::kPut) {
      set(change.family, change.key, std::make_shared<const Bytes>(change.value));
    } else if (change.kind == WriteBatch::Kind::kDelete) {
      set(change.family, change.key, nullptr);
    } else if (change.key < change.value) {
      const KeyRange range{change.family, Bytes(change.key), Bytes(change.value)};
      for (const Bytes& key : KeysIn(range)) set(change.family, key, nullptr);
    }
  });
  return forbidden;
}

void WrittenRows::MarkDurable(uint64_t batches) {
  ORRERY_ASSERT(batches <= batches_);
  while (batches_ - unsynced_.size() < batches) unsynced_.pop_front();
}

std::shared_ptr<const WrittenRows::Import> WrittenRows::BeginImport(std::vector<KeyRange> ranges, Tables staged,
                                                                    const WriteBatch& final_batch) {
  const sim::HeapAccount::Scope of_the_harness(0);
  BeginChange();
  Import import{.ranges = std::move(ranges), .changes = std::move(staged)};
  for (const KeyRange& range : import.ranges) {
    for (const Bytes& key : KeysIn(range)) import.changes[FamilyIndex(range.family)].try_emplace(key, nullptr);
  }
  final_batch.ForEach([&](const WriteBatch::Change& change) {
    Table& changes = import.changes[FamilyIndex(change.family)];
    if (change.kind == WriteBatch::Kind::kPut) {
      changes[Bytes(change.key)] = std::make_shared<const Bytes>(change.value);
    } else if (change.kind == WriteBatch::Kind::kDelete) {
      changes[Bytes(change.key)] = nullptr;
    } else if (change.key < change.value) {
      const KeyRange range{change.family, Bytes(change.key), Bytes(change.value)};
      for (const Bytes& key : KeysIn(range)) changes.try_emplace(key);
      for (auto& [key, value] : changes) {
        if (RangeHolds(range, key)) value = nullptr;
      }
    }
  });
  return imports_.emplace_back(std::make_shared<const Import>(std::move(import)));
}

void WrittenRows::EndImport(const std::shared_ptr<const Import>& import) {
  const sim::HeapAccount::Scope of_the_harness(0);
  BeginChange();
  ForEachImported(*import, [this](const Key& key, const Value& value) { Set(key.first, key.second, value); });
  ORRERY_ASSERT(std::erase(imports_, import) == 1);
}

Result<std::string> WrittenRows::Recover(EngineReader& stored) {
  const sim::HeapAccount::Scope of_the_harness(0);
  BeginChange();
  ORRERY_ASSERT(views_.empty());
  std::map<Key, std::optional<Bytes>> found;
  for (const Undo& undo : unsynced_) {
    for (const auto& [key, replaced] : undo) found.try_emplace(key);
  }
  for (const auto& import : imports_) {
    ForEachImported(*import, [&](const Key& key, const Value&) { found.try_emplace(key); });
  }
  for (auto& [key, value] : found) {
    ORRERY_ASSIGN_OR_RETURN(value, stored.Get(key.first, key.second));
  }
  RecoverImports(found);
  std::string wrong = RecoverPrefix(found);
  unsynced_.clear();
  return wrong;
}

/// Nobody writes to the keys of an unfinished import, so its outcome is independent of the later batches.
void WrittenRows::RecoverImports(std::map<Key, std::optional<Bytes>>& found) {
  std::vector<Key> settled;
  for (const auto& import : std::exchange(imports_, {})) {
    bool is_whole = true;
    ForEachImported(*import, [&](const Key& key, const Value& value) {
      is_whole = is_whole && IsStoredAs(value.get(), found.at(key));
    });
    if (!is_whole) continue;
    ForEachImported(*import, [&](const Key& key, const Value& value) {
      Set(key.first, key.second, value);
      settled.push_back(key);
    });
  }
  for (const Key& key : settled) found.erase(key);
}

std::string WrittenRows::RecoverPrefix(const std::map<Key, std::optional<Bytes>>& found) {
  std::set<Key> differing;
  const auto compare = [&](const Key& key) {
    const Table& rows = table(key.first);
    const auto row = rows.find(key.second);
    if (IsStoredAs(row == rows.end() ? nullptr : row->second.get(), found.at(key))) {
      differing.erase(key);
    } else {
      differing.insert(key);
    }
  };
  for (const auto& [key, value] : found) compare(key);
  size_t fewest = SIZE_MAX;
  std::string closest;
  for (size_t kept = unsynced_.size(); !differing.empty(); --kept) {
    if (differing.size() < fewest) {
      fewest = differing.size();
      const Key& key = *differing.begin();
      closest = fmt::format(
          "with {} of the {} unsynced batches, the closest match, {} rows differ, first the {}, which is {}", kept,
          unsynced_.size(), fewest, RowText(key.first, key.second), found.at(key) ? "stored" : "absent");
    }
    if (kept == 0) return closest;
    const Undo& undo = unsynced_[kept - 1];
    for (auto change = undo.rbegin(); change != undo.rend(); ++change) {
      if (!found.contains(change->first)) continue;
      Set(change->first.first, change->first.second, change->second);
      compare(change->first);
    }
  }
  return "";
}

Status WrittenRows::Adopt(EngineReader& stored) {
  const sim::HeapAccount::Scope of_the_harness(0);
  ORRERY_ASSERT(written_weight_ == 0);
  for (int number = 0; number < kColumnFamilyCount; ++number) {
    const auto family = static_cast<ColumnFamily>(number);
    ORRERY_RETURN_IF_ERROR(stored.ScanNow({family, {}, {}}, [&](ByteView key, ByteView value) {
      if (!IsEnginesOwnRow(family, key)) Set(family, key, std::make_shared<const Bytes>(value));
      return true;
    }));
  }
  return Status::Ok();
}

}  // namespace orrery::faults
