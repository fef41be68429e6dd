#include "faults/cluster/stream_tap.h"

#include <utility>

namespace orrery::faults {
namespace {

class TappedStream final : public Stream {
 public:
  TappedStream(std::unique_ptr<Stream> inner, RegionTap& tap) : inner_(std::move(inner)), tap_(tap) {}

  Result<size_t> Read(std::span<char> out, Deadline deadline) override {
    tap_.OnStreamUsed();
    return inner_->Read(out, deadline);
  }
  Status WriteAll(ByteView data, Deadline deadline) override {
    tap_.OnStreamUsed();
    return inner_->WriteAll(data, deadline);
  }
  Status FinishWriting() override { return inner_->FinishWriting(); }
  void Close() override { inner_->Close(); }
  std::string PeerName() const override { return inner_->PeerName(); }
  const PeerIdentity* Identity() const override { return inner_->Identity(); }

 private:
  std::unique_ptr<Stream> inner_;
  RegionTap& tap_;
};

}  // namespace

Result<std::unique_ptr<Stream>> StreamTap::Connect(std::string_view address, Deadline deadline) {
  tap_.OnStreamUsed();
  ORRERY_ASSIGN_OR_RETURN(std::unique_ptr<Stream> stream, inner_.Connect(address, deadline));
  return std::unique_ptr<Stream>(std::make_unique<TappedStream>(std::move(stream), tap_));
}

}  // namespace orrery::faults
