#include <algorithm>

#include "api/limits.h"
#include "embedded/database_impl.h"

// Snapshots and iterators.

namespace orrery {

std::shared_ptr<const Database::Snapshot::Impl> Database::Snapshot::Impl::In(const Database& other) const {
  if (other.impl_->family.use != family.use) return nullptr;
  return std::make_shared<const Impl>(moment, other.impl_->family, transaction);
}

Result<std::optional<std::string>> Database::Snapshot::Impl::Get(ByteView key) const {
  ORRERY_ASSIGN_OR_RETURN(const Bytes stored, family.Admit(key, Access::kRead, transaction.get()));
  return transaction ? transaction->buffer.Get(reader, stored) : embedded::ReadValue(reader, moment, stored);
}

Result<std::optional<DatabaseVersionedValue>> Database::Snapshot::Impl::GetAt(ByteView key, uint64_t version) const {
  ORRERY_RETURN_IF_ERROR(family.Admit(key, Access::kRead, transaction.get()).status());
  if (!family.use->is_reserved) return std::optional<DatabaseVersionedValue>();
  embedded::VersionedWalk values(Rows(embedded::VersionedBounds(family.name, {Bytes(key), Bytes(key) + '\0'})),
                                 family.name, version);
  values.Seek(key);
  ORRERY_RETURN_IF_ERROR(values.status());
  if (!values.Valid()) return std::optional<DatabaseVersionedValue>();
  return std::optional(DatabaseVersionedValue{.version = values.version(), .value = std::string(values.value())});
}

std::unique_ptr<EngineIterator> Database::Snapshot::Impl::Rows(const embedded::Bounds& bounds) const {
  return transaction ? transaction->buffer.Walk(reader, bounds) : embedded::WalkRows(reader, moment, bounds);
}

Database::Iterator Database::Snapshot::Impl::Walk(const std::shared_ptr<const Impl>& of, const embedded::Bounds& bounds,
                                                  std::optional<uint64_t> version) {
  if (of == nullptr) return Iterator(nullptr);
  const std::string& family = of->family.name;
  std::unique_ptr<EngineIterator> rows;
  if (version) {
    rows = std::make_unique<embedded::VersionedWalk>(of->Rows(embedded::VersionedBounds(family, bounds)), family,
                                                     *version);
  } else {
    rows = embedded::InFamily(of->Rows(embedded::StoredBounds(family, bounds)), family,
                              [&use = *of->family.use] { return use.is_reserved.load(); });
  }
  return Iterator(std::make_unique<Iterator::Impl>(Iterator::Impl{of, std::move(rows)}));
}

Result<std::optional<std::string>> Database::Get(std::string_view key) const {
  ORRERY_ASSIGN_OR_RETURN(const Bytes stored, impl_->family.Admit(key, Access::kRead, nullptr));
  const embedded::Moment now = impl_->open->loop->Now();
  BlockingReader reader(*now.state->snapshot);
  return embedded::ReadValue(reader, now, stored);
}

Result<std::optional<DatabaseVersionedValue>> Database::GetAt(std::string_view key, uint64_t version) const {
  return Now().GetAt(key, version);
}

Database::Iterator Database::WalkAt(uint64_t version, std::string_view begin, std::string_view end) const {
  return Now().WalkAt(version, begin, end);
}

Result<std::vector<std::string>> Database::Families() const {
  if (!impl_->family.use->is_reserved) return std::vector<std::string>();
  const Snapshot now = Now();
  return embedded::ListFamilies(*now.impl_->Rows(embedded::BoundsOfPrefix(embedded::kReservedPrefix)));
}

Database::Snapshot Database::Now() const {
  return Snapshot(std::make_shared<Snapshot::Impl>(impl_->open->loop->Now(), impl_->family));
}

Result<Database::Snapshot> Database::AsOf(DatabaseVersion version) const {
  ORRERY_ASSIGN_OR_RETURN(embedded::Moment moment, embedded::AsOf(impl_->open->loop->Now(), Timestamp(version)));
  return Snapshot(std::make_shared<Snapshot::Impl>(std::move(moment), impl_->family));
}

DatabaseVersion Database::AtTime(std::chrono::system_clock::time_point time) {
  const auto ms = std::chrono::duration_cast<std::chrono::milliseconds>(time.time_since_epoch()).count();
  return MakeTimestamp(static_cast<uint64_t>(std::max<int64_t>(ms, 0)), 0).value();
}

Database::Iterator Database::Walk(std::string_view begin, std::string_view end) const {
  return Now().Walk(begin, end);
}

Database::Iterator::Iterator(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Database::Iterator::Iterator(Iterator&&) noexcept = default;
Database::Iterator& Database::Iterator::operator=(Iterator&&) noexcept = default;
Database::Iterator::~Iterator() = default;

void Database::Iterator::SeekToFirst() {
  if (impl_) impl_->rows->SeekToFirst();
}
void Database::Iterator::SeekToLast() {
  if (impl_) impl_->rows->SeekToLast();
}
void Database::Iterator::Seek(std::string_view key) {
  if (impl_) impl_->rows->Seek(Bytes(key));  // A copy: it may be a view of the current row.
}
void Database::Iterator::SeekForPrev(std::string_view key) {
  if (impl_) impl_->rows->SeekForPrev(Bytes(key));
}
void Database::Iterator::Next() {
  if (Valid()) impl_->rows->Next();
}
void Database::Iterator::Prev() {
  if (Valid()) impl_->rows->Prev();
}
bool Database::Iterator::Valid() const {
  return impl_ && impl_->rows->Valid();
}
std::string_view Database::Iterator::key() const {
  return Valid() ? impl_->rows->key() : std::string_view();
}
std::string_view Database::Iterator::value() const {
  return Valid() ? impl_->rows->value() : std::string_view();
}
Status Database::Iterator::status() const {
  return impl_ ? impl_->rows->status() : embedded::MovedFrom("iterator, or its snapshot or transaction,");
}

DatabaseVersion Database::Snapshot::version() const {
  return impl_ ? impl_->moment.at.value() : 0;
}

Result<std::optional<std::string>> Database::Snapshot::Get(std::string_view key) const {
  return impl_ ? impl_->Get(key) : embedded::MovedFrom("snapshot");
}

Result<std::optional<DatabaseVersionedValue>> Database::Snapshot::GetAt(std::string_view key, uint64_t version) const {
  return impl_ ? impl_->GetAt(key, version) : embedded::MovedFrom("snapshot");
}

Database::Iterator Database::Snapshot::Walk(std::string_view begin, std::string_view end) const {
  return Impl::Walk(impl_, {Bytes(begin), Bytes(end)});
}

Database::Iterator Database::Snapshot::WalkAt(uint64_t version, std::string_view begin, std::string_view end) const {
  return Impl::Walk(impl_, {Bytes(begin), Bytes(end)}, version);
}

Database::Snapshot Database::Snapshot::In(const Database& family) const {
  return Snapshot(impl_ ? impl_->In(family) : nullptr);
}

}  // namespace orrery
