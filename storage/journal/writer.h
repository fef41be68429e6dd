#pragma once

#include <boost/align/aligned_allocator.hpp>
#include <deque>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "storage/journal/format.h"

namespace orrery::journal {

/// Where a writer goes on.
struct Resumption {
  uint64_t salt = 0;
  uint64_t generation = 1;           ///< Of its first segment: above all of `files`.
  uint64_t sequence = 1;             ///< Of its first group.
  Bytes payload = {};                ///< That group starts with it.
  std::vector<uint64_t> files = {};  ///< The generations on the disk, ascending. None is reused before Release.
};

struct WriterCounts {
  uint64_t groups = 0;  ///< Each took one write and one sync.
  uint64_t bytes = 0;   ///< With their padding, and with the zeros that extend a new file.
  uint64_t segments = 0;
  uint64_t recycled = 0;  ///< Those of them that reused a file.
};

/// Appends to a journal. Records are laid out in memory, so their position is known at once; Sync writes them. Every
/// function may be called from any thread, and only those that say so block.
class Writer {
 public:
  /// The first group of a segment, which may not be written yet.
  struct Start {
    uint64_t generation = 0;
    uint64_t sequence = 0;
  };

  /// The journal is meant to hold `bytes_max`, which decides the sizes of its segments and blocks. `disk` outlives it.
  Writer(Disk& disk, std::string folder, uint64_t bytes_max, Resumption resumption);

  /// Returns where `body` lies. `rows` tells how much work its replay is.
  Position Append(RecordKind kind, ByteView body, uint64_t rows);
  /// Makes all records durable, with one write or more. After an error every call fails the same way. Blocks.
  Status Sync();
  /// As Sync, and leaves a later group behind all records, so that damage to them cannot pass for a torn end.
  Status Seal();
  /// As SegmentFiles::Read, also of what is not written yet.
  Status Read(const Extent& extent, SegmentFiles& files, Bytes& out) const;

  /// The next record begins a group, whose sequence number is returned.
  uint64_t CutGroup();
  /// The oldest segment from which on at most `weight_max` is left. It ends the present segment if that is needed.
  Start CutTo(uint64_t weight_max);
  /// The oldest segment from which on at most `weight_max` is left, or else the present one.
  Start StartWithin(uint64_t weight_max) const;
  /// The oldest segment that is not before `generation`. Requires: that is not later than the present one.
  Start StartOf(uint64_t generation) const;
  /// The segments before `generation` are free. Keeps at most `spares_max` of their files for reuse, none of them
  /// oversized, and removes the others. The errors of Disk. Blocks.
  Status Release(uint64_t generation, size_t spares_max);

  /// The bytes of the segments that are not free; more where their rows are so small that replay is slower.
  uint64_t weight() const;
  bool has_unwritten() const;
  /// All later records lie at or behind it.
  Position end() const;
  /// Everything before it is durable.
  Position durable_end() const;
  /// Of the last group that this writer has synced; 0 if there is none.
  uint64_t durable_sequence() const;
  size_t files() const;
  WriterCounts counts() const;

 private:
  using Buffer =
      std::basic_string<char, std::char_traits<char>, boost::alignment::aligned_allocator<char, kDirectAlignment>>;
  struct Group {
    Position at;
    uint64_t sequence = 0;
    Buffer bytes;
    uint32_t payload_bytes = 0;  ///< Once it is closed.
  };
  struct Segment {
    Start start;
    uint64_t bytes = 0;
    uint64_t rows = 0;

    uint64_t weight() const;
  };

  // These require `mutex_`.
  Group& OpenGroup();
  void CloseGroup();
  void BeginSegment();
  Start FirstWithin(uint64_t weight_max) const;

  // These require `writing_`, and block.
  Status WriteGroups();
  Status WriteGroup(Group& group);
  Status OpenSegment(uint64_t generation);

  Disk& disk_;
  const std::string folder_;
  const uint64_t salt_;
  const uint64_t segment_bytes_;
  const uint64_t block_bytes_;

  mutable std::mutex mutex_;
  std::deque<Group> groups_;  ///< Not durable yet. All but the last are closed.
  bool is_open_ = false;      ///< Whether the last is open.
  Buffer spare_buffer_;
  uint64_t next_sequence_;
  std::deque<Segment> segments_;  ///< Of this writer, and not free. Never empty.
  uint64_t closed_weight_ = 0;    ///< Of all but the last.
  std::deque<uint64_t> files_;
  uint64_t free_before_ = 0;
  Position durable_end_;
  uint64_t durable_sequence_ = 0;
  WriterCounts counts_;

  std::mutex writing_;  ///< Taken before `mutex_`.
  Status failure_;
  std::unique_ptr<File> file_;
  uint64_t file_generation_ = 0;
  uint64_t file_bytes_ = 0;
  bool is_sealed_ = true;  ///< The last group written is empty.
};

}  // namespace orrery::journal
