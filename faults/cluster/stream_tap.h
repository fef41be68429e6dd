#pragma once

#include <memory>
#include <string_view>

#include "faults/cluster/region_tap.h"
#include "runtime/stream.h"

namespace orrery::faults {

/// Wraps the streams of a client process, and notifies its RegionTap whenever one is used. It passes all bytes on
/// unchanged.
class StreamTap final : public StreamTransport {
 public:
  /// Both outlive it, and every use of its streams.
  StreamTap(StreamTransport& inner, RegionTap& tap) : inner_(inner), tap_(tap) {}

  Result<std::unique_ptr<StreamListener>> Listen(std::string_view address) override { return inner_.Listen(address); }
  Result<std::unique_ptr<Stream>> Connect(std::string_view address, Deadline deadline) override;

 private:
  StreamTransport& inner_;
  RegionTap& tap_;
};

}  // namespace orrery::faults
