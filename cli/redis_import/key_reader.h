#pragma once

#include <functional>
#include <span>

#include "cli/redis_import/connection.h"

namespace orrery::redis_import {

/// The approximate size of a page, a pipeline of reads or a transaction, in bytes.
inline constexpr int64_t kPageBytes = int64_t{1} << 20;

/// A command that reads the target, and the condition that its reply must satisfy.
struct Check {
  Command command;
  std::string_view what;  ///< A literal that names the difference.
  std::function<bool(const Reply&)> holds;
  bool may_be_unknown = false;  ///< `holds` also judges the error of a target that lacks the command.
};

/// One part of a key's value, with the commands that write it and the checks that compare it. The writes of the first
/// page replace the key.
struct Page {
  std::vector<Command> writes;
  std::vector<Check> checks;
  bool repeatable = true;  ///< Its writes may be applied twice.
};

/// Reads one key of the source page by page. It does no I/O, so that the requests of many keys share a pipeline.
class KeyReader {
 public:
  explicit KeyReader(Bytes key) : key_(std::move(key)) {}

  /// What to send to the source next. Requires: !done().
  std::vector<Command> Requests() const;
  /// Takes their replies; the page may be empty. An error says why the key cannot be copied, and ends the reading.
  Result<Page> Accept(std::span<const Reply> replies);
  /// An estimate for the next replies.
  int64_t ExpectedBytes() const;

  const Bytes& key() const { return key_; }
  bool done() const { return stage_ == Stage::kDone; }
  void Stop() { stage_ = Stage::kDone; }

 private:
  enum class Stage : uint8_t { kType, kSize, kConsumers, kContent, kFieldExpiries, kDone };

  Command ReadOfString() const;
  Command ReadOfFieldExpiries() const;
  Status AcceptType(std::span<const Reply> replies);
  void AcceptSize(std::span<const Reply> replies);
  /// Each returns whether it was the last page.
  bool AcceptMembers(const Reply& reply, Page& page);
  bool AcceptFieldExpiries(const Reply& reply, Page& page);
  bool AcceptEntries(std::span<const Reply> replies, Page& page);
  void AcceptGroups(std::span<const Reply> consumers, Page& page);
  void AcceptPending(const Bytes& group, const std::vector<Reply>& pending, Page& page) const;
  void Begin(Page& page) const;
  void Finish(Page& page) const;

  Bytes key_;
  Stage stage_ = Stage::kType;
  Bytes type_;
  Bytes size_command_;
  int64_t expires_ms_ = -1;  ///< Since 1970; negative: never.
  bool exact_expiry_ = true;
  int64_t size_ = 0;
  int64_t bytes_ = 0;
  int64_t page_size_ = 1;
  bool begun_ = false;
  int64_t offset_ = 0;  ///< Elements, entries or bytes read.
  Bytes cursor_ = "0";  ///< Of a scan, or the next id of a stream.
  Reply fields_;        ///< The page of a hash whose expiries are asked for.
  Reply stream_;        ///< XINFO STREAM.
  Reply groups_;        ///< XINFO GROUPS.
};

}  // namespace orrery::redis_import
