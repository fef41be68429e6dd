#include "api/protocol/grpc/grpc_session.h"

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <array>
#include <cstring>

#include "api/protocol/grpc/gzip.h"
#include "runtime/base/assert.h"

namespace orrery {
namespace {

constexpr size_t kPrefixBytes = 5;  ///< Of each message: whether it is compressed, and its size.
constexpr int32_t kConnectionWindow = 16 << 20;
constexpr uint32_t kStreamWindow = 2 << 20;
/// Memory that a call may keep for its next answers.
constexpr size_t kKeptBytes = 16 << 10;
/// A call's unsent messages are kept in pieces of about this size: growing one buffer would copy them all at once.
constexpr size_t kPieceBytes = 1 << 20;
constexpr std::string_view kContentType = "application/grpc";
constexpr std::string_view kEncodings = "identity,gzip";

size_t MessageSize(ByteView prefix) {
  size_t size = 0;
  for (size_t i = 1; i < kPrefixBytes; ++i) size = size << 8 | static_cast<uint8_t>(prefix[i]);
  return size;
}

void AppendPrefix(size_t size, bool packed, Bytes& out) {
  out.push_back(packed ? 1 : 0);
  for (size_t i = 1; i < kPrefixBytes; ++i) out.push_back(static_cast<char>(size >> (8 * (kPrefixBytes - 1 - i))));
}

GrpcEncoding EncodingOf(std::string_view name) {
  if (name == "gzip") return GrpcEncoding::kGzip;
  return name == "identity" ? GrpcEncoding::kIdentity : GrpcEncoding::kUnknown;
}

nghttp2_nv Header(std::string_view name, std::string_view value) {
  const auto bytes = [](std::string_view text) {
    return reinterpret_cast<uint8_t*>(const_cast<char*>(text.data()));  // nghttp2 copies it.
  };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

std::string_view TextOf(const uint8_t* text, size_t size) {
  return {reinterpret_cast<const char*>(text), size};
}

}  // namespace

size_t GrpcCall::unsent_bytes() const {
  size_t bytes = unsent_.size() - sent_;
  for (const Bytes& part : later_) bytes += part.size();
  return bytes;
}

/// All but Read are called from within Receive, and only take notes.
struct GrpcSession::Hooks {
  static GrpcSession& Session(void* session) { return *static_cast<GrpcSession*>(session); }
  static GrpcCall* Find(nghttp2_session* http2, int32_t stream) {
    return static_cast<GrpcCall*>(nghttp2_session_get_stream_user_data(http2, stream));
  }

  static int OnBeginHeaders(nghttp2_session* http2, const nghttp2_frame* frame, void* session) {
    if (frame->hd.type != NGHTTP2_HEADERS || frame->headers.cat != NGHTTP2_HCAT_REQUEST) return 0;
    auto call = std::make_unique<GrpcCall>();
    call->stream_ = frame->hd.stream_id;
    nghttp2_session_set_stream_user_data(http2, call->stream_, call.get());
    Session(session).calls_[call->stream_] = std::move(call);
    return 0;
  }

  static int OnHeader(nghttp2_session* http2, const nghttp2_frame* frame, const uint8_t* name_at, size_t name_size,
                      const uint8_t* value_at, size_t value_size, uint8_t, void* session) {
    GrpcCall* call = Find(http2, frame->hd.stream_id);
    if (call == nullptr) return 0;
    constexpr size_t kOverhead = 32;  // As HTTP/2 counts.
    call->header_bytes_ += name_size + value_size + kOverhead;
    // nghttp2 announces the limit and does not enforce it: a few bytes may stand for megabytes of headers.
    if (call->header_bytes_ > Session(session).limits_.header_bytes_max) return NGHTTP2_ERR_CALLBACK_FAILURE;
    const std::string_view name = TextOf(name_at, name_size);
    const std::string_view value = TextOf(value_at, value_size);
    if (frame->headers.cat != NGHTTP2_HCAT_REQUEST || name == ":authority") return 0;
    if (nghttp2_check_header_value(value_at, value_size) == 0) {
      nghttp2_submit_rst_stream(http2, NGHTTP2_FLAG_NONE, frame->hd.stream_id, NGHTTP2_PROTOCOL_ERROR);
      return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    }
    if (name == ":path") call->path_ = value;
    if (name == ":method") call->method_ = value;
    if (name == "content-type") call->content_type_ = value;
    if (name == "tikv-forwarded-host" || name == "pd-forwarded-host") call->forwarded_host_ = value;
    if (name == "hasleader") call->requires_leader_ = value == "true";
    if (name == "grpc-timeout") call->timeout_ = ParseGrpcTimeout(value);
    if (name == "grpc-encoding") call->encoding_ = EncodingOf(value);
    return 0;
  }

  static int OnFrame(nghttp2_session* http2, const nghttp2_frame* frame, void* session) {
    if (frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA) return 0;
    GrpcCall* call = Find(http2, frame->hd.stream_id);
    if (call == nullptr) return 0;
    if (frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST) {
      Session(session).Tell({.kind = Event::Kind::kCall, .call = call});
    }
    if ((frame->hd.flags & NGHTTP2_FLAG_END_STREAM) == 0) return 0;
    call->half_closed_ = true;
    Session(session).Tell({.kind = Event::Kind::kHalfClose, .call = call});
    return 0;
  }

  static int OnData(nghttp2_session* http2, uint8_t, int32_t stream, const uint8_t* data, size_t size, void* session) {
    if (GrpcCall* call = Find(http2, stream)) Session(session).OnData(*call, TextOf(data, size));
    return 0;
  }

  static int OnClose(nghttp2_session* http2, int32_t stream, uint32_t, void* session) {
    GrpcCall* call = Find(http2, stream);
    if (call == nullptr) return 0;
    call->closed_ = true;
    Session(session).Tell({.kind = Event::Kind::kGone, .call = call});
    return 0;
  }

  /// An answer may be whole before the client has said that it is done: without a word the stream would stay open.
  static int OnSent(nghttp2_session* http2, const nghttp2_frame* frame, void*) {
    if (frame->hd.type != NGHTTP2_HEADERS || (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) == 0) return 0;
    const GrpcCall* call = Find(http2, frame->hd.stream_id);
    if (call == nullptr || call->half_closed_) return 0;
    return nghttp2_submit_rst_stream(http2, NGHTTP2_FLAG_NONE, frame->hd.stream_id, NGHTTP2_NO_ERROR);
  }

  static ssize_t Read(nghttp2_session*, int32_t, uint8_t* out, size_t size, uint32_t* flags, nghttp2_data_source* call,
                      void* session) {
    return Session(session).Take(*static_cast<GrpcCall*>(call->ptr), reinterpret_cast<char*>(out), size, flags);
  }
};

GrpcSession::GrpcSession(Acceptor& acceptor, const GrpcLimits& limits) : acceptor_(acceptor), limits_(limits) {
  nghttp2_session_callbacks* callbacks = nullptr;
  ORRERY_ASSERT(nghttp2_session_callbacks_new(&callbacks) == 0);
  nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, &Hooks::OnBeginHeaders);
  nghttp2_session_callbacks_set_on_header_callback(callbacks, &Hooks::OnHeader);
  nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, &Hooks::OnFrame);
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, &Hooks::OnData);
  nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, &Hooks::OnClose);
  nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, &Hooks::OnSent);
  nghttp2_option* options = nullptr;
  ORRERY_ASSERT(nghttp2_option_new(&options) == 0);
  nghttp2_option_set_no_closed_streams(options, 1);
  // Some of etcd's clients send a URL or a list as :authority. nghttp2 accepts that only without its checks of HTTP
  // messages, so OnHeader and Begin check what a call depends on.
  nghttp2_option_set_no_http_messaging(options, 1);
  // Clients that give up many calls at a time, after a timeout say, mean no harm.
  nghttp2_option_set_stream_reset_rate_limit(options, UINT64_MAX, 0);
  ORRERY_ASSERT(nghttp2_session_server_new2(&http2_, callbacks, this, options) == 0);
  nghttp2_option_del(options);
  nghttp2_session_callbacks_del(callbacks);
  const std::array<nghttp2_settings_entry, 4> settings = {{
      {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, limits_.calls_max},
      {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kStreamWindow},
      {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, static_cast<uint32_t>(limits_.header_bytes_max)},
      {NGHTTP2_SETTINGS_NO_RFC7540_PRIORITIES, 1},
  }};
  ORRERY_ASSERT(nghttp2_submit_settings(http2_, NGHTTP2_FLAG_NONE, settings.data(), settings.size()) == 0);
  ORRERY_ASSERT(nghttp2_session_set_local_window_size(http2_, NGHTTP2_FLAG_NONE, 0, kConnectionWindow) == 0);
}

GrpcSession::~GrpcSession() {
  for (const auto& [stream, call] : calls_) {
    call->closed_ = true;
    if (call->receiver_ != nullptr) call->receiver_->OnGone();
    unsent_bytes_ -= call->unsent_bytes();
    partial_bytes_ -= call->partial_.size();
  }
  ORRERY_ASSERT_THAT(held_bytes() == 0, "bytes count that no call holds");
  nghttp2_session_del(http2_);
}

Status GrpcSession::Receive(ByteView bytes) {
  const ssize_t taken = nghttp2_session_mem_recv(http2_, reinterpret_cast<const uint8_t*>(bytes.data()), bytes.size());
  if (taken >= 0) return Status::Ok();
  return Status(StatusCode::kInvalidArgument, std::string("HTTP/2: ") + nghttp2_strerror(static_cast<int>(taken)));
}

void GrpcSession::Tell(Event event) {
  events_.push_back(std::move(event));
}

void GrpcSession::Dispatch() {
  DispatchUntil([] { return false; });
}

bool GrpcSession::DispatchUntil(FunctionRef<bool()> is_over) {
  for (const size_t first = dispatched_; dispatched_ < events_.size();) {
    if (dispatched_ > first && is_over()) return false;
    const Event event = std::move(events_[dispatched_++]);
    GrpcCall& call = *event.call;
    if (event.kind == Event::Kind::kCall) {
      Begin(call);
      continue;
    }
    // One who holds on to the receiver may let go of it within.
    const std::shared_ptr<GrpcReceiver> receiver = call.receiver_;
    const bool listens = receiver != nullptr && !call.finished_;
    switch (event.kind) {
      case Event::Kind::kMessage:
        if (listens) Deliver(call, *receiver, event.collected.empty() ? event.message : event.collected);
        break;
      case Event::Kind::kHalfClose:
        if (listens) receiver->OnHalfClose();
        break;
      case Event::Kind::kRefuse: Finish(call, event.code, event.why); break;
      default:
        if (receiver != nullptr) receiver->OnGone();
        unsent_bytes_ -= call.unsent_bytes();
        partial_bytes_ -= call.partial_.size();
        calls_.erase(call.stream_);
    }
  }
  events_.clear();
  dispatched_ = 0;
  return true;
}

size_t GrpcSession::next_message_bytes() const {
  return dispatched_ < events_.size() ? events_[dispatched_].message.size() + events_[dispatched_].collected.size() : 0;
}

void GrpcSession::Deliver(GrpcCall& call, GrpcReceiver& receiver, ByteView framed) {
  const ByteView message = framed.substr(kPrefixBytes);
  if (framed.front() == 0) return receiver.OnMessage(message);
  const Result<Bytes> unpacked = Gunzip(message, limits_.message_bytes_max);
  if (unpacked.ok()) return receiver.OnMessage(*unpacked);
  const bool large = unpacked.code() == StatusCode::kTooLarge;
  Finish(call, large ? GrpcCode::kResourceExhausted : GrpcCode::kInternal, unpacked.status().message());
}

void GrpcSession::Begin(GrpcCall& call) {
  const bool is_grpc = call.method_ == "POST" && call.content_type_.starts_with(kContentType);
  if (is_grpc) {
    call.receiver_ = acceptor_.OnCall(call);
    return;
  }
  call.refused_ = call.finished_ = true;
  if (call.closed_) return;
  const nghttp2_nv status = Header(":status", "415");
  nghttp2_submit_response(http2_, call.stream_, &status, 1, nullptr);
}

bool GrpcSession::CheckPrefix(GrpcCall& call, ByteView prefix) {
  if (prefix.front() != 0 && call.encoding_ == GrpcEncoding::kUnknown) {
    Refuse(call, GrpcCode::kUnimplemented, "gzip is the only supported compression");
  } else if (prefix.front() != 0 && (prefix.front() != 1 || call.encoding_ == GrpcEncoding::kIdentity)) {
    Refuse(call, GrpcCode::kInternal, "a compressed message has no grpc-encoding header");
  } else if (MessageSize(prefix) > limits_.message_bytes_max) {
    Refuse(call, GrpcCode::kResourceExhausted,
           "the message is too large: the limit is " + std::to_string(limits_.message_bytes_max) + " bytes");
  }
  return !call.refused_;
}

void GrpcSession::Refuse(GrpcCall& call, GrpcCode code, std::string why) {
  call.refused_ = true;
  partial_bytes_ -= call.partial_.size();
  call.partial_ = Bytes();
  Tell({.kind = Event::Kind::kRefuse, .call = &call, .code = code, .why = std::move(why)});
}

void GrpcSession::OnData(GrpcCall& call, ByteView data) {
  while (!data.empty() && !call.refused_) {
    if (call.partial_.empty() && data.size() >= kPrefixBytes) {
      if (!CheckPrefix(call, data)) return;
      const size_t size = MessageSize(data);
      if (data.size() >= kPrefixBytes + size) {
        Tell({.kind = Event::Kind::kMessage, .call = &call, .message = data.substr(0, kPrefixBytes + size)});
        data.remove_prefix(kPrefixBytes + size);
        continue;
      }
    }
    const bool has_prefix = call.partial_.size() >= kPrefixBytes;
    const size_t whole = kPrefixBytes + (has_prefix ? MessageSize(call.partial_) : 0);
    const size_t taken = std::min(data.size(), whole - call.partial_.size());
    if (!acceptor_.HasRoom(call.partial_.size() + taken)) {
      return Refuse(call, GrpcCode::kResourceExhausted, "not enough memory for the message: see limits.memory_bytes");
    }
    call.partial_.append(data.substr(0, taken));
    partial_bytes_ += taken;
    data.remove_prefix(taken);
    if (!has_prefix && call.partial_.size() == kPrefixBytes && !CheckPrefix(call, call.partial_)) return;
    if (partial_bytes_ > limits_.partial_bytes_max) {
      return Refuse(call, GrpcCode::kResourceExhausted, "too many concurrent large messages");
    }
    if (call.partial_.size() < kPrefixBytes || call.partial_.size() < kPrefixBytes + MessageSize(call.partial_))
      continue;
    partial_bytes_ -= call.partial_.size();
    Tell({.kind = Event::Kind::kMessage, .call = &call, .collected = std::exchange(call.partial_, Bytes())});
  }
}

char* GrpcSession::Reserve(GrpcCall& call, size_t size) {
  if (call.finished_ || call.closed_) return nullptr;
  if (call.last_piece().size() >= kPieceBytes) call.later_.emplace_back();
  Bytes& out = call.last_piece();
  AppendPrefix(size, false, out);
  out.resize(out.size() + size);
  unsent_bytes_ += kPrefixBytes + size;
  Answer(call);
  return out.data() + out.size() - size;
}

void GrpcSession::Enqueue(GrpcCall& call, Bytes message, bool packed) {
  if (call.finished_ || call.closed_) return;
  AppendPrefix(message.size(), packed, call.last_piece());
  unsent_bytes_ += kPrefixBytes + message.size();
  call.later_.push_back(std::move(message));
  call.later_.emplace_back();
  Answer(call);
}

void GrpcSession::Finish(GrpcCall& call, GrpcCode code, std::string_view message) {
  if (call.finished_ || call.closed_) return;
  call.finished_ = true;
  call.code_ = code;
  call.message_ = EncodeGrpcMessage(message);
  if (call.answering_) return Answer(call);
  AnswerOnlyStatus(call);
}

/// Errors of nghttp2_submit_* are those of streams that are about to close: OnGone follows.
void GrpcSession::Answer(GrpcCall& call) {
  if (!call.answering_) {
    call.answering_ = true;
    const std::array<nghttp2_nv, 3> headers = {Header(":status", "200"), Header("content-type", kContentType),
                                               Header("grpc-encoding", "gzip")};
    const size_t count = call.encoding_ == GrpcEncoding::kGzip ? 3 : 2;
    nghttp2_data_provider provider{};
    provider.source.ptr = &call;
    provider.read_callback = &Hooks::Read;
    nghttp2_submit_response(http2_, call.stream_, headers.data(), count, &provider);
  } else if (call.waiting_) {
    call.waiting_ = false;
    nghttp2_session_resume_data(http2_, call.stream_);
  }
}

void GrpcSession::AnswerOnlyStatus(GrpcCall& call) {
  const std::string code = std::to_string(static_cast<int>(call.code_));
  const std::array<nghttp2_nv, 5> headers = {Header(":status", "200"), Header("content-type", kContentType),
                                             Header("grpc-status", code), Header("grpc-message", call.message_),
                                             Header("grpc-accept-encoding", kEncodings)};
  const size_t count = call.encoding_ == GrpcEncoding::kUnknown ? 5 : 4;
  nghttp2_submit_response(http2_, call.stream_, headers.data(), count, nullptr);
}

void GrpcSession::SubmitTrailer(GrpcCall& call) {
  const std::string code = std::to_string(static_cast<int>(call.code_));
  const std::array<nghttp2_nv, 2> trailer = {Header("grpc-status", code), Header("grpc-message", call.message_)};
  nghttp2_submit_trailer(http2_, call.stream_, trailer.data(), call.message_.empty() ? 1 : 2);
}

int64_t GrpcSession::Take(GrpcCall& call, char* out, size_t size, uint32_t* flags) {
  const size_t taken = std::min(size, call.unsent_.size() - call.sent_);
  std::memcpy(out, call.unsent_.data() + call.sent_, taken);
  call.sent_ += taken;
  unsent_bytes_ -= taken;
  taken_bytes_ += taken;
  for (; call.sent_ == call.unsent_.size() && !call.later_.empty(); call.later_.pop_front()) {
    call.unsent_ = std::move(call.later_.front());
    call.sent_ = 0;
  }
  if (call.sent_ == call.unsent_.size()) {
    call.unsent_.clear();
    call.sent_ = 0;
    if (call.unsent_.capacity() > kKeptBytes) call.unsent_ = Bytes();
    if (call.finished_) {
      *flags = NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
      SubmitTrailer(call);
    } else if (taken == 0) {
      call.waiting_ = true;
      return NGHTTP2_ERR_DEFERRED;
    }
  } else if (!call.finished_ && call.later_.empty() && call.sent_ > call.unsent_.size() / 2 &&
             call.sent_ > kKeptBytes) {
    call.unsent_.erase(0, call.sent_);
    call.sent_ = 0;
  }
  return static_cast<int64_t>(taken);
}

Status GrpcSession::Produce(Bytes& out, size_t bytes_max) {
  while (out.size() < bytes_max) {
    const uint8_t* frame = nullptr;
    const ssize_t size = nghttp2_session_mem_send(http2_, &frame);
    if (size < 0)
      return Status(StatusCode::kClosed, std::string("HTTP/2: ") + nghttp2_strerror(static_cast<int>(size)));
    if (size == 0) break;
    out.append(TextOf(frame, static_cast<size_t>(size)));
  }
  if (dispatched_ == 0) Dispatch();  // Else the caller of DispatchUntil continues.
  return Status::Ok();
}

bool GrpcSession::wants_write() const {
  return nghttp2_session_want_write(http2_) != 0;
}

bool GrpcSession::done() const {
  return nghttp2_session_want_read(http2_) == 0 && nghttp2_session_want_write(http2_) == 0;
}

void GrpcSession::VisitReceivers(FunctionRef<void(GrpcReceiver&)> visit) const {
  for (const auto& [stream, call] : calls_) {
    if (call->receiver_ != nullptr) visit(*call->receiver_);
  }
}

void GrpcSession::AnnounceShutdown() {
  nghttp2_submit_shutdown_notice(http2_);
}

void GrpcSession::Shutdown() {
  const int32_t last = nghttp2_session_get_last_proc_stream_id(http2_);
  nghttp2_submit_goaway(http2_, NGHTTP2_FLAG_NONE, last, NGHTTP2_NO_ERROR, nullptr, 0);
}

}  // namespace orrery
