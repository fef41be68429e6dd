#include <algorithm>
#include <thread>

#include "api/keys/txn_value.h"
#include "api/limits.h"
#include "embedded/database_impl.h"

namespace orrery {

using embedded::OpenTransaction;

Result<OpenTransaction*> Database::Transaction::Impl::Writable(const std::unique_ptr<Impl>& impl) {
  if (impl == nullptr) return embedded::MovedFrom("transaction");
  OpenTransaction& transaction = *impl->view->transaction;
  if (transaction.outcome)
    return Status(StatusCode::kInvalidArgument, "the transaction has ended: Commit was called before");
  ORRERY_RETURN_IF_ERROR(transaction.misuse);
  return &transaction;
}

Status Database::Transaction::Impl::Change(const std::unique_ptr<Impl>& impl, ByteView key,
                                           std::optional<ByteView> value, std::chrono::milliseconds ttl) {
  ORRERY_ASSIGN_OR_RETURN(OpenTransaction* const transaction, Writable(impl));
  ORRERY_ASSIGN_OR_RETURN(const Bytes stored, impl->view->family.Admit(key, Access::kWrite, transaction));
  if (!value) return transaction->buffer.Erase(stored);
  ORRERY_RETURN_IF_ERROR(ValidateTxnValue(key, *value));
  ORRERY_ASSIGN_OR_RETURN(const uint64_t expires_ms, embedded::ExpiryAfter(impl->view->moment.at, ttl));
  return transaction->buffer.Put(stored, *value, expires_ms);
}

Status Database::Transaction::Impl::ChangeAt(const std::unique_ptr<Impl>& impl, ByteView key, uint64_t version,
                                             std::optional<ByteView> value) {
  ORRERY_ASSIGN_OR_RETURN(OpenTransaction* const transaction, Writable(impl));
  const embedded::FamilyView& family = impl->view->family;
  ORRERY_RETURN_IF_ERROR(ValidateValue(value.value_or("")));
  ORRERY_RETURN_IF_ERROR(family.Admit(key, Access::kWrite, transaction).status());
  const std::shared_ptr<embedded::OpenDatabase> open = transaction->database.lock();
  if (open == nullptr) return Status(StatusCode::kClosed, "the database is closed");
  ORRERY_RETURN_IF_ERROR(open->Reserve(*family.use));
  return transaction->buffer.Put(embedded::VersionedKey(family.name, key, version), embedded::VersionedValue(value), 0);
}

Database::Transaction Database::Begin() {
  const embedded::Moment now = impl_->open->loop->Now();
  auto transaction =
      std::make_shared<OpenTransaction>(OpenTransaction{impl_->open, embedded::BufferedTransaction(now)});
  auto view = std::make_shared<const Snapshot::Impl>(now, impl_->family, std::move(transaction));
  return Transaction(std::make_unique<Transaction::Impl>(Transaction::Impl{std::move(view)}));
}

Status Database::Atomically(const std::function<Status(Transaction&)>& body) {
  if (!body) return Status(StatusCode::kInvalidArgument, "the function given to Atomically is empty");
  constexpr auto kPauseMax = std::chrono::microseconds(5000);
  for (auto pause = std::chrono::microseconds(50);; pause = std::min(pause * 2, kPauseMax)) {
    Transaction transaction = Begin();
    ORRERY_RETURN_IF_ERROR(body(transaction));
    const std::optional<Status> outcome =
        transaction.impl_ ? transaction.impl_->view->transaction->outcome : std::nullopt;
    const Status status = outcome ? *outcome : transaction.Commit();
    if (status.code() != StatusCode::kConflict) return status;
    std::this_thread::sleep_for(pause);
  }
}

Database::Transaction::Transaction(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Database::Transaction::Transaction(Transaction&&) noexcept = default;
Database::Transaction& Database::Transaction::operator=(Transaction&&) noexcept = default;
Database::Transaction::~Transaction() = default;

Database::Transaction Database::Transaction::In(const Database& family) {
  std::shared_ptr<const Snapshot::Impl> view = impl_ ? impl_->view->In(family) : nullptr;
  return Transaction(view ? std::make_unique<Impl>(Impl{std::move(view)}) : nullptr);
}

Result<std::optional<std::string>> Database::Transaction::Get(std::string_view key) const {
  return impl_ ? impl_->view->Get(key) : embedded::MovedFrom("transaction");
}

Result<std::optional<DatabaseVersionedValue>> Database::Transaction::GetAt(std::string_view key,
                                                                           uint64_t version) const {
  return impl_ ? impl_->view->GetAt(key, version) : embedded::MovedFrom("transaction");
}

Result<std::optional<std::string>> Database::Transaction::GetForUpdate(std::string_view key) {
  ORRERY_ASSIGN_OR_RETURN(OpenTransaction* const transaction, Impl::Writable(impl_));
  ORRERY_ASSIGN_OR_RETURN(const Bytes stored, impl_->view->family.StoredKey(key));
  ORRERY_RETURN_IF_ERROR(transaction->buffer.RelyOn(stored));
  return Get(key);
}

Status Database::Transaction::Put(std::string_view key, std::string_view value) {
  return Impl::Change(impl_, key, value, {});
}

Status Database::Transaction::Put(std::string_view key, std::string_view value, std::chrono::milliseconds life) {
  ORRERY_RETURN_IF_ERROR(embedded::CheckTtl(life));
  return Impl::Change(impl_, key, value, life);
}

Status Database::Transaction::Delete(std::string_view key) {
  return Impl::Change(impl_, key, std::nullopt, {});
}

Status Database::Transaction::PutAt(std::string_view key, uint64_t version, std::string_view value) {
  return Impl::ChangeAt(impl_, key, version, value);
}

Status Database::Transaction::DeleteAt(std::string_view key, uint64_t version) {
  return Impl::ChangeAt(impl_, key, version, std::nullopt);
}

Database::Iterator Database::Transaction::Walk(std::string_view begin, std::string_view end) const {
  return Snapshot::Impl::Walk(impl_ ? impl_->view : nullptr, {Bytes(begin), Bytes(end)});
}

size_t Database::Transaction::Save() const {
  return impl_ ? impl_->view->transaction->buffer.Save() : 0;
}

void Database::Transaction::ReturnTo(size_t savepoint) {
  const Result<OpenTransaction*> transaction = Impl::Writable(impl_);
  if (!transaction.ok()) return;
  if (savepoint <= Save()) return (*transaction)->buffer.ReturnTo(savepoint);
  (*transaction)->misuse = Status(StatusCode::kInvalidArgument, "ReturnTo was given " + std::to_string(savepoint) +
                                                                    ", which is not a savepoint of this transaction");
}

Status Database::Transaction::Commit() {
  ORRERY_ASSIGN_OR_RETURN(OpenTransaction* const transaction, Impl::Writable(impl_));
  const std::shared_ptr<embedded::OpenDatabase> open = transaction->database.lock();
  Status status;
  if (transaction->buffer.writes()) {
    status = open ? open->Commit(transaction->buffer.ToWrite()) : Status(StatusCode::kClosed, "the database is closed");
  }
  transaction->outcome = status;
  return status;
}

}  // namespace orrery
