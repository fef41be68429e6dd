#pragma once

#include <set>

#include "workloads/txn/package_row.h"
#include "workloads/txn/transactional_workload.h"

namespace orrery {

/// Index: clients import records, each in one transaction with its entries in an index of what records need; entries
/// that only the edition before it had go in the same transaction. Whoever looks finds that they agree: a record has
/// the entries that it wants, of its edition, and there are no others. Recorded as r and w of the records' editions,
/// which are isolated as by snapshots.
class IndexWorkload final : public TransactionalWorkload {
 public:
  static constexpr std::string_view kName = "index";
  static constexpr std::string_view kLaw = "a record and its entries in an index, written together, agree at any time";

  /// `paragraphs`: the records, as package_row.h describes them, each of another name. None: they are made up,
  /// options.keys many, and need something else in each edition.
  explicit IndexWorkload(const WorkloadOptions& options, std::vector<Bytes> paragraphs = {})
      : TransactionalWorkload(options), paragraphs_(std::move(paragraphs)) {}

  std::string_view name() const override { return kName; }
  std::string_view law() const override { return kLaw; }
  Operation Draw(uint32_t client, Random random) const override;
  void Run(WorkloadClient& client, const Operation& operation) override;
  /// If it holds, its words say how much there is.

 protected:
  Status ReadFinalState(WorkloadClient& client, Deadline deadline) override;
  std::vector<Bytes> Footprint(const Micros& micros) const override;
  LawReport JudgeHistory() override;
  std::vector<Bytes> Rows() const override;

 private:
  Bytes Paragraph(const Operation& operation) const;
  Bytes RecordKey(std::string_view name) const;
  /// With an empty `name`: where those of all that need `need` begin.
  Bytes EntryKey(std::string_view need, std::string_view name) const;
  void AddEntries(const PackageRow& row, IndexEntries& entries) const;
  check::Value EditionOf(const std::optional<Bytes>& row);

  void Import(WorkloadClient& client, const Operation& operation);
  void LookUp(WorkloadClient& client, const Operation& operation);
  /// Whether the records that are found by an entry want it.
  Status FollowEntries(Transaction& txn, std::string_view need, Deadline deadline);
  void Compare(const IndexEntries& wanted, const IndexEntries& found);

  std::vector<Bytes> paragraphs_;
  std::set<Bytes> records_;  ///< The keys of all that were ever to be imported.
  std::set<Bytes> entries_;  ///< Those of their entries.
  std::string difference_;   ///< The first.
  std::string summary_;      ///< Of the final state.
};

}  // namespace orrery
