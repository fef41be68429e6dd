#include "api/protocol/grpc/grpc_test_client.h"

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <cstring>

#include "runtime/base/assert.h"

namespace orrery {
namespace {

constexpr size_t kPrefixBytes = 5;

nghttp2_nv Header(const std::string& name, const std::string& value) {
  const auto bytes = [](const std::string& text) { return reinterpret_cast<uint8_t*>(const_cast<char*>(text.data())); };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

size_t WholeSize(ByteView framed) {
  size_t size = 0;
  for (size_t i = 1; i < kPrefixBytes; ++i) size = size << 8 | static_cast<uint8_t>(framed[i]);
  return kPrefixBytes + size;
}

}  // namespace

struct GrpcTestClient::Hooks {
  static Call* Find(void* client, int32_t stream) {
    auto& calls = static_cast<GrpcTestClient*>(client)->calls_;
    const auto found = calls.find(stream);
    return found == calls.end() ? nullptr : &found->second;
  }

  static int OnHeader(nghttp2_session*, const nghttp2_frame* frame, const uint8_t* name, size_t name_size,
                      const uint8_t* value, size_t value_size, uint8_t, void* client) {
    if (Call* call = Find(client, frame->hd.stream_id)) {
      call->headers[std::string(reinterpret_cast<const char*>(name), name_size)] =
          std::string(reinterpret_cast<const char*>(value), value_size);
    }
    return 0;
  }
  static int OnData(nghttp2_session*, uint8_t, int32_t stream, const uint8_t* data, size_t size, void* client) {
    Call* call = Find(client, stream);
    if (call == nullptr) return 0;
    call->heard.append(reinterpret_cast<const char*>(data), size);
    while (call->heard.size() >= kPrefixBytes && call->heard.size() >= WholeSize(call->heard)) {
      const size_t whole = WholeSize(call->heard);
      call->messages.push_back(call->heard.substr(kPrefixBytes, whole - kPrefixBytes));
      call->heard.erase(0, whole);
    }
    return 0;
  }
  static int OnClose(nghttp2_session*, int32_t stream, uint32_t, void* client) {
    if (Call* call = Find(client, stream)) call->over = true;
    return 0;
  }
  static ssize_t Read(nghttp2_session*, int32_t stream, uint8_t* out, size_t size, uint32_t* flags,
                      nghttp2_data_source*, void* client) {
    Call& call = *Find(client, stream);
    const size_t taken = std::min(size, call.to_send.size());
    std::memcpy(out, call.to_send.data(), taken);
    call.to_send.erase(0, taken);
    if (call.to_send.empty() && call.half_closed) *flags |= NGHTTP2_DATA_FLAG_EOF;
    if (taken == 0 && !call.half_closed) return NGHTTP2_ERR_DEFERRED;
    return static_cast<ssize_t>(taken);
  }
};

GrpcTestClient::GrpcTestClient(uint32_t window) {
  nghttp2_session_callbacks* callbacks = nullptr;
  ORRERY_ASSERT(nghttp2_session_callbacks_new(&callbacks) == 0);
  nghttp2_session_callbacks_set_on_header_callback(callbacks, &Hooks::OnHeader);
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, &Hooks::OnData);
  nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, &Hooks::OnClose);
  ORRERY_ASSERT(nghttp2_session_client_new(&http2_, callbacks, this) == 0);
  nghttp2_session_callbacks_del(callbacks);
  const nghttp2_settings_entry settings{NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, window};
  ORRERY_ASSERT(nghttp2_submit_settings(http2_, NGHTTP2_FLAG_NONE, &settings, 1) == 0);
}

GrpcTestClient::~GrpcTestClient() {
  nghttp2_session_del(http2_);
}

int32_t GrpcTestClient::Open(const std::string& path, const Headers& more) {
  Headers all = {{":method", "POST"}, {":scheme", "http"}, {":path", path},
                 {":authority", "a"}, {"te", "trailers"},  {"content-type", "application/grpc"}};
  for (const auto& header : more) {
    const auto usual = std::find_if(all.begin(), all.end(), [&](const auto& one) { return one.first == header.first; });
    if (usual != all.end()) {
      usual->second = header.second;
    } else {
      all.push_back(header);
    }
  }
  std::vector<nghttp2_nv> fields;
  for (const auto& [name, value] : all) fields.push_back(Header(name, value));
  nghttp2_data_provider provider{};
  provider.read_callback = &Hooks::Read;
  const int32_t stream = nghttp2_submit_request(http2_, nullptr, fields.data(), fields.size(), &provider, nullptr);
  ORRERY_ASSERT(stream > 0);
  calls_[stream];
  return stream;
}

void GrpcTestClient::SendBytes(int32_t call, ByteView bytes) {
  calls_.at(call).to_send += bytes;
  nghttp2_session_resume_data(http2_, call);
}

void GrpcTestClient::Send(int32_t call, ByteView message) {
  Bytes framed(1, '\0');
  for (int shift = 24; shift >= 0; shift -= 8) framed += static_cast<char>(message.size() >> shift);
  SendBytes(call, framed.append(message));
}

void GrpcTestClient::HalfClose(int32_t call) {
  calls_.at(call).half_closed = true;
  nghttp2_session_resume_data(http2_, call);
}

void GrpcTestClient::Cancel(int32_t call) {
  nghttp2_submit_rst_stream(http2_, NGHTTP2_FLAG_NONE, call, NGHTTP2_CANCEL);
}

void GrpcTestClient::Ping() {
  nghttp2_submit_ping(http2_, NGHTTP2_FLAG_NONE, nullptr);
}

bool GrpcTestClient::open() const {
  return nghttp2_session_check_request_allowed(http2_) != 0;
}

void GrpcTestClient::Forget(int32_t call) {
  ORRERY_ASSERT(calls_.at(call).over);
  calls_.erase(call);
}

int32_t GrpcTestClient::Ask(const std::string& path, ByteView message, const Headers& more) {
  const int32_t call = Open(path, more);
  Send(call, message);
  HalfClose(call);
  return call;
}

Bytes GrpcTestClient::Produce() {
  Bytes out;
  const uint8_t* frame = nullptr;
  while (true) {
    const ssize_t size = nghttp2_session_mem_send(http2_, &frame);
    ORRERY_ASSERT(size >= 0);
    if (size == 0) return out;
    out.append(reinterpret_cast<const char*>(frame), static_cast<size_t>(size));
  }
}

void GrpcTestClient::Feed(ByteView bytes) {
  ORRERY_ASSERT(nghttp2_session_mem_recv(http2_, reinterpret_cast<const uint8_t*>(bytes.data()), bytes.size()) >= 0);
}

}  // namespace orrery
