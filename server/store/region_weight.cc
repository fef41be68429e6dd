#include "server/store/region_weight.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <utility>
#include <vector>

#include "api/keys/keys.h"
#include "runtime/fiber/long_work.h"

namespace orrery {
namespace {

/// A border is looked for whenever so large a part of what was read lies behind the last one.
constexpr uint64_t kPart = 64;
/// Samples are too coarse if the region is smaller than this many times the largest.
constexpr uint64_t kSamplesMin = 8;
constexpr ColumnFamily kWeighedFamilies[] = {ColumnFamily::kData, ColumnFamily::kWrite};

/// The key of a row without its version: where all versions of it begin.
Result<ByteView> BeginOfKey(ByteView row_key) {
  ORRERY_ASSIGN_OR_RETURN(const RowKeyParts parts, ParseRowKey(row_key));
  row_key.remove_suffix(parts.rest.size());
  return row_key;
}

/// Cuts rows into pieces that part no key, and adds their size to `total_bytes`; what is behind the last is in none.
/// The `last` of a piece is where its next key begins.
Status AddPieces(EngineIterator& row, uint64_t& total_bytes, std::vector<RowSample>& pieces) {
  RowSample piece;
  Bytes present;  // The key in which the piece became large enough; empty: it has not.
  row.BypassCache();
  for (row.SeekToFirst(); row.Valid(); row.Next()) {
    if (piece.after.empty()) piece.after = row.key();
    if (piece.bytes * kPart >= total_bytes) {
      ORRERY_ASSIGN_OR_RETURN(const ByteView key, BeginOfKey(row.key()));
      if (!present.empty() && key != present) {
        piece.last = key;
        pieces.push_back(std::exchange(piece, {.after = Bytes(key), .last = {}}));
        present.clear();
      } else if (present.empty()) {
        present = key;
      }
    }
    const uint64_t size = row.key().size() + row.value().size();
    ++piece.puts;
    piece.bytes += size;
    total_bytes += size;
  }
  return row.status();
}

void SortByEnd(std::vector<RowSample>& pieces) {
  std::ranges::stable_sort(pieces, {}, &RowSample::last);
  CountWork(pieces.size());
}

std::optional<Bytes> MiddleOf(std::vector<RowSample> pieces, uint64_t total_bytes) {
  SortByEnd(pieces);
  std::optional<Bytes> middle;
  uint64_t before = 0;
  uint64_t least = total_bytes;  // How much the parts differ.
  for (const RowSample& piece : pieces) {
    before += piece.bytes;
    const uint64_t behind = total_bytes - before;
    const uint64_t difference = before > behind ? before - behind : behind - before;
    if (difference >= least) continue;
    least = difference;
    middle = piece.last;
  }
  return middle;
}

/// Estimates how many bytes of one family's pieces are certainly alive. Pieces that do not overlap cannot overwrite
/// each other, so it takes the heaviest choice of such pieces, less the share of the rows that are deleted.
uint64_t LiveBytesOf(std::vector<RowSample>& pieces) {
  SortByEnd(pieces);
  std::vector<uint64_t> heaviest = {0};  // For the first i pieces.
  uint64_t puts = 1;
  uint64_t deletions = 0;
  for (auto piece = pieces.begin(); piece != pieces.end(); ++piece) {
    const auto overlapping = std::ranges::upper_bound(pieces.begin(), piece, piece->after, {}, &RowSample::last);
    const uint64_t with_piece = heaviest[static_cast<size_t>(overlapping - pieces.begin())] + piece->bytes;
    heaviest.push_back(std::max(heaviest.back(), with_piece));
    puts += piece->puts;
    deletions += piece->deletions;
  }
  return heaviest.back() - std::min(heaviest.back(), heaviest.back() / puts * deletions);
}

/// The first key at or after `from` that has a row; nullopt if there is none.
Result<std::optional<Bytes>> FirstKeyFrom(const RegionSnapshot& snapshot, const Bytes& from) {
  std::optional<Bytes> first;
  for (const ColumnFamily family : kWeighedFamilies) {
    const std::unique_ptr<EngineIterator> row = family == ColumnFamily::kWrite
                                                    ? snapshot.Versions(from, snapshot.region().end)
                                                    : snapshot.Scan(family, from, "");
    row->Expect(1);
    row->SeekToFirst();
    ORRERY_RETURN_IF_ERROR(row->status());
    if (!row->Valid()) continue;
    ORRERY_ASSIGN_OR_RETURN(const ByteView key, BeginOfKey(row->key()));
    if (!first || key < *first) first = key;
  }
  return first;
}

/// Returns a weight without `is_sampled` if the samples do not settle it.
Result<RegionWeight> WeighSamples(const RegionSnapshot& snapshot, uint64_t bytes_limit) {
  std::vector<SampledRange> families;
  uint64_t bytes = 0;
  uint64_t largest = 0;
  for (const ColumnFamily family : kWeighedFamilies) {
    ORRERY_ASSIGN_OR_RETURN(SampledRange sampled, snapshot.Sample(family));
    for (const RowSample& sample : sampled.samples) {
      bytes += sample.bytes;
      largest = std::max(largest, sample.bytes);
    }
    families.push_back(std::move(sampled));
  }
  if (bytes <= largest * kSamplesMin) return RegionWeight();
  std::vector<RowSample> pieces;
  uint64_t live_bytes = 0;
  for (SampledRange& family : families) {
    ORRERY_RETURN_IF_ERROR(AddPieces(*family.rest, bytes, family.samples));
    live_bytes += LiveBytesOf(family.samples);
    std::ranges::move(family.samples, std::back_inserter(pieces));
  }
  if (bytes < bytes_limit || live_bytes < bytes / 2) return RegionWeight();
  const std::optional<Bytes> near = MiddleOf(std::move(pieces), bytes);
  if (!near || !snapshot.region().Contains(*near)) return RegionWeight();
  // A sample is no valid border, and its rows may be gone.
  ORRERY_ASSIGN_OR_RETURN(std::optional<Bytes> middle, FirstKeyFrom(snapshot, *near));
  ORRERY_ASSIGN_OR_RETURN(const std::optional<Bytes> first, FirstKeyFrom(snapshot, snapshot.region().begin));
  const bool has_two_parts = middle && middle != first;
  return RegionWeight{.bytes = bytes, .middle = std::move(middle), .is_sampled = has_two_parts};
}

}  // namespace

Result<RegionWeight> WeighRegion(const RegionSnapshot& snapshot, uint64_t bytes_limit) {
  ORRERY_ASSIGN_OR_RETURN(RegionWeight weight, WeighSamples(snapshot, bytes_limit));
  if (weight.is_sampled) return weight;
  uint64_t bytes = 0;
  std::vector<RowSample> pieces;
  for (const ColumnFamily family : kWeighedFamilies) {
    ORRERY_RETURN_IF_ERROR(AddPieces(*snapshot.Scan(family, "", ""), bytes, pieces));
  }
  return RegionWeight{.bytes = bytes, .middle = MiddleOf(std::move(pieces), bytes)};
}

}  // namespace orrery
