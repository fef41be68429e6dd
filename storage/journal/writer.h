#pragma once

#include <boost/align/aligned_allocator.hpp>
#include <deque>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "storage/journal/format.h"

namespace orrery::journal {

/// The state from which a Writer starts a new journal or continues a recovered one.
struct Resumption {
  uint64_t salt = 0;
  uint64_t generation = 1;  ///< The generation of the writer's first segment. It is greater than all of `files`.
  uint64_t sequence = 1;    ///< The number of the writer's first group.
  Bytes payload = {};       ///< The records of the last intact group, which the first group repeats; may be empty.
  /// The generations of the segment files on disk, ascending. None is reused before Writer::Release frees it.
  std::vector<uint64_t> files = {};
};

/// Totals of what a Writer has written since it was created.
struct WriterCounts {
  uint64_t groups = 0;  ///< The number of groups. Each took one write and one sync.
  uint64_t bytes = 0;   ///< The bytes written, including padding and the zeros that extend a new file.
  uint64_t segments = 0;
  uint64_t recycled = 0;  ///< The number of segments that reused a free file.
};

/// Appends records to a journal. They are buffered in memory, with their final position known at once, until Sync
/// writes them. Every function may be called from any thread, and only those that say so block.
class Writer {
 public:
  /// Names a segment and its first group, which may not be written yet.
  struct Start {
    uint64_t generation = 0;
    uint64_t sequence = 0;
  };

  /// `bytes_max` is the journal's target size, which decides the sizes of segments and blocks. `disk` must outlive it.
  Writer(Disk& disk, std::string folder, uint64_t bytes_max, Resumption resumption);

  /// Buffers a record, and returns the position of `body`. `rows` is its number of changes, a measure of replay work.
  Position Append(RecordKind kind, ByteView body, uint64_t rows);
  /// Makes all records durable, with one write or more. After an error every call fails the same way. Blocks.
  Status Sync();
  /// Like Sync, and then makes sure that an empty group follows all records, so that damage to them cannot be mistaken
  /// for a torn last write.
  Status Seal();
  /// Like SegmentFiles::Read, but also reads records that are still buffered.
  Status Read(const Extent& extent, SegmentFiles& files, Bytes& out) const;

  /// Closes the current group. Returns the number of the group that the next record will begin.
  uint64_t CutGroup();
  /// Like StartWithin, but first begins a new segment if the current one alone weighs more than `weight_max`.
  Start CutTo(uint64_t weight_max);
  /// Returns the oldest segment from which on the weight() is at most `weight_max`, or else the current segment.
  Start StartWithin(uint64_t weight_max) const;
  /// Returns the oldest segment in use at or after `generation`. Requires: `generation` is not after the current one.
  Start StartOf(uint64_t generation) const;
  /// Frees the segments before `generation`. Keeps at most `spares_max` of their files for reuse, none of them
  /// oversized, and removes the others. Returns the errors of Disk. Blocks.
  Status Release(uint64_t generation, size_t spares_max);

  /// The size in bytes of the segments in use. A segment counts at least 128 bytes for each row, because small rows are
  /// slow to replay.
  uint64_t weight() const;
  bool has_unwritten() const;
  /// The current end of the journal. All later records lie at or after it.
  Position end() const;
  /// The position before which everything is durable.
  Position durable_end() const;
  /// The number of the last group that this writer has synced; 0 if there is none.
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
    uint32_t payload_bytes = 0;  ///< The size without header and padding. It is set when the group is closed.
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
  std::deque<Group> groups_;  ///< The groups that are not durable yet. All but the last are closed.
  bool is_open_ = false;      ///< Whether the last of `groups_` still accepts records.
  Buffer spare_buffer_;
  uint64_t next_sequence_;
  std::deque<Segment> segments_;  ///< The segments that this writer has begun and not freed. Never empty.
  uint64_t closed_weight_ = 0;    ///< The total weight of `segments_` without the last one.
  std::deque<uint64_t> files_;
  uint64_t free_before_ = 0;
  Position durable_end_;
  uint64_t durable_sequence_ = 0;
  WriterCounts counts_;

  std::mutex writing_;  ///< Serializes file writes. It is locked before `mutex_`.
  Status failure_;
  std::unique_ptr<File> file_;
  uint64_t file_generation_ = 0;
  uint64_t file_bytes_ = 0;
  bool is_sealed_ = true;  ///< True if the last group written is empty, or none was written.
};

}  // namespace orrery::journal
