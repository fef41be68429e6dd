#pragma once

#include <cstdint>
#include <vector>

#include "runtime/base/bytes.h"
#include "runtime/base/time.h"

namespace orrery::faults {

/// The program and the cluster exchange traffic once in this much virtual time.
constexpr Duration kServeTick = microseconds(250);

/// One action of the user's program on one of its connections, which are numbered from 1.
struct ProgramInput {
  /// The numbers are stored in recordings.
  enum class Kind : uint8_t {
    kOpen = 1,       ///< `amount` is the index of the endpoint.
    kBytes = 2,      ///< `bytes` follow those sent before.
    kHalfClose = 3,  ///< No more bytes follow.
    kReset = 4,      ///< It neither sends nor reads any more.
    kCredit = 5,     ///< Its socket has taken `amount` more bytes of output. A slow reader slows the cluster down.
  };
  Kind kind = Kind::kBytes;
  uint64_t connection = 0;
  uint64_t amount = 0;
  Bytes bytes = {};

  bool operator==(const ProgramInput&) const = default;
};

/// One action of the cluster on a connection of the user's program.
struct ClusterOutput {
  enum class Kind : uint8_t {
    kBytes,
    kDrained,  ///< The simulated network has taken `amount` more bytes of input.
    kClose,    ///< No more bytes follow.
    kReset,    ///< The connection is gone. If it could not be made, `bytes` says why.
  };
  Kind kind = Kind::kBytes;
  uint64_t connection = 0;
  uint64_t amount = 0;
  Bytes bytes = {};
};

/// Bytes that may wait in each direction of a connection, on top of the buffers of socket and simulated stream.
constexpr uint64_t kServeWindowBytes = uint64_t{256} << 10;

/// The program's side of a served run: live, or read from a recording. Called between events, never from node code.
class Program {
 public:
  virtual ~Program() = default;

  /// Takes the output since the previous tick and fills `input`. Ticks count from 0. False, with no input: the program
  /// has ended, and this is the last call. May block until the tick is due.
  virtual bool Exchange(uint64_t tick, const std::vector<ClusterOutput>& output, std::vector<ProgramInput>& input) = 0;
};

}  // namespace orrery::faults
