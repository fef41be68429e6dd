#include "faults/serve/recording_file.h"

#include <fcntl.h>
#include <fmt/core.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <fstream>

#include "faults/capsule/files.h"
#include "faults/capsule/serve_magic.h"

namespace orrery::faults {
namespace {

constexpr std::string_view kRecordingFirstLine = "orrery-sim recording 1\n";
/// 2200-01-01. Leaves room for virtual time and clock steps in 63 bits.
constexpr uint64_t kWallEpochMax = uint64_t{7'258'118'400} * 1'000'000'000;
constexpr uint64_t kExitCodeMax = 255;

/// The first byte of a frame's payload.
enum class FrameKind : uint8_t { kSetup = 1, kTick = 2, kEnding = 3 };

/// The length has a checksum of its own, so that a damaged one is not mistaken for a cut.
Bytes Framed(FrameKind kind, ByteView fields) {
  Bytes payload;
  Encoder(payload).Fixed8(static_cast<uint8_t>(kind)).Raw(fields);
  Bytes frame;
  Encoder(frame).Fixed64(payload.size());
  Encoder(frame).Fixed32(Crc32c(frame)).Fixed32(Crc32c(payload)).Raw(payload);
  return frame;
}

bool DecodeSetup(Decoder& in, ServeSetup& setup) {
  for (std::string* text :
       {&setup.build.commit, &setup.build.patch, &setup.build.rocksdb, &setup.scenario_name, &setup.scenario_text}) {
    *text = in.LengthPrefixed();
  }
  setup.seed = in.Varint();
  const uint64_t epoch = in.Varint();
  setup.wall_epoch.nanos = static_cast<int64_t>(epoch);
  while (in.ok() && !in.AtEnd()) {
    const uint64_t port = in.Varint();
    if (port > UINT16_MAX) return false;
    if (port == 0) {  // No port: the configuration follows.
      setup.config_text = in.LengthPrefixed();
      break;
    }
    setup.ports.push_back(static_cast<uint16_t>(port));
  }
  return epoch <= kWallEpochMax;
}

/// Reads frames into a recording and checks that they fit together.
class RecordingParser {
 public:
  /// False if the payload is malformed or out of place.
  bool Add(ByteView payload) {
    Decoder in(payload);
    const auto kind = static_cast<FrameKind>(in.Fixed8());
    const bool first = !std::exchange(begun_, true);
    if (ended_ || first != (kind == FrameKind::kSetup)) return false;
    const bool valid = (kind == FrameKind::kSetup && DecodeSetup(in, recording_.setup)) ||
                       (kind == FrameKind::kTick && AddTick(in)) || (kind == FrameKind::kEnding && AddEnding(in));
    return valid && in.ok() && in.AtEnd();
  }
  bool ended() const { return ended_; }
  ServeRecording Take() { return std::move(recording_); }

 private:
  bool Follows(uint64_t tick) const { return recording_.ticks.empty() || tick > recording_.ticks.back().tick; }

  bool AddTick(Decoder& in) {
    using Kind = ProgramInput::Kind;
    RecordedTick tick{.tick = in.Varint(), .input = {}};
    if (!Follows(tick.tick)) return false;
    while (in.ok() && !in.AtEnd()) {
      const ProgramInput& input = tick.input.emplace_back(ProgramInput{.kind = static_cast<Kind>(in.Fixed8()),
                                                                       .connection = in.Varint(),
                                                                       .amount = in.Varint(),
                                                                       .bytes = Bytes(in.LengthPrefixed())});
      if (input.kind < Kind::kOpen || input.kind > Kind::kCredit) return false;
      if (input.kind != Kind::kOpen) continue;
      if (input.connection != ++connections_ || input.amount >= recording_.setup.ports.size()) return false;
    }
    recording_.ticks.push_back(std::move(tick));
    return true;
  }

  bool AddEnding(Decoder& in) {
    ServeEnding& ending = recording_.ending;
    ending.last_tick = in.Varint();
    ending.signature = in.LengthPrefixed();
    ending.fingerprint = in.LengthPrefixed();
    if (!in.AtEnd()) {
      const uint64_t code = in.Varint();
      if (code > kExitCodeMax) return false;
      ending.program_exit_code = static_cast<int>(code);
    }
    ended_ = true;
    return Follows(ending.last_tick);
  }

  ServeRecording recording_;
  uint64_t connections_ = 0;
  bool begun_ = false;
  bool ended_ = false;
};

}  // namespace

Bytes EncodeSetup(const ServeSetup& setup) {
  Bytes fields;
  Encoder out(fields);
  out.LengthPrefixed(setup.build.commit).LengthPrefixed(setup.build.patch).LengthPrefixed(setup.build.rocksdb);
  out.LengthPrefixed(setup.scenario_name).LengthPrefixed(setup.scenario_text);
  out.Varint(setup.seed).Varint(static_cast<uint64_t>(setup.wall_epoch.nanos));
  for (const uint16_t port : setup.ports) out.Varint(port);
  if (!setup.config_text.empty()) out.Varint(0).LengthPrefixed(setup.config_text);
  return Bytes(kRecordingFirstLine) + Framed(FrameKind::kSetup, fields);
}

Bytes EncodeTick(uint64_t tick, const std::vector<ProgramInput>& input) {
  Bytes fields;
  Encoder out(fields);
  out.Varint(tick);
  for (const ProgramInput& each : input) {
    out.Fixed8(static_cast<uint8_t>(each.kind)).Varint(each.connection).Varint(each.amount).LengthPrefixed(each.bytes);
  }
  return Framed(FrameKind::kTick, fields);
}

Bytes EncodeEnding(const ServeEnding& ending) {
  Bytes fields;
  Encoder out(fields);
  out.Varint(ending.last_tick).LengthPrefixed(ending.signature).LengthPrefixed(ending.fingerprint);
  if (ending.program_exit_code) out.Varint(static_cast<uint64_t>(*ending.program_exit_code));
  return Framed(FrameKind::kEnding, fields);
}

Result<ServeRecording> ParseServeRecording(ByteView content, const std::string& file) {
  const auto refuse = [&](const std::string& why) { return Status(StatusCode::kInvalidArgument, file + ": " + why); };
  const Status cut = refuse(fmt::format(
      "the recording is cut off after {} bytes: the copy is incomplete, or `serve` was killed or is still running",
      content.size()));
  if (!content.starts_with(kRecordingFirstLine)) {
    if (kRecordingFirstLine.starts_with(content)) return cut;
    return refuse(
        fmt::format("the file begins with \"{}\", but this build reads only \"{}\"; copy recordings as binary",
                    Printable(content.substr(0, content.find('\n'))),
                    kRecordingFirstLine.substr(0, kRecordingFirstLine.size() - 1)));
  }
  RecordingParser parser;
  Decoder in(content.substr(kRecordingFirstLine.size()));
  while (!in.AtEnd()) {
    const size_t offset = content.size() - in.remaining();
    const auto damaged = [&] { return refuse(fmt::format("the recording is damaged at byte {}", offset)); };
    if (parser.ended()) return damaged();
    const ByteView length = in.Raw(sizeof(uint64_t));
    const uint32_t length_checksum = in.Fixed32();
    const uint32_t checksum = in.Fixed32();
    if (in.ok() && Crc32c(length) != length_checksum) return damaged();
    const ByteView payload = in.Raw(Decoder(length).Fixed64());
    if (!in.ok()) return cut;
    if (Crc32c(payload) != checksum || !parser.Add(payload)) return damaged();
  }
  if (!parser.ended()) return cut;
  return parser.Take();
}

bool IsServeRecording(const std::string& path) {
  std::error_code error;
  if (!std::filesystem::is_regular_file(path, error)) return false;
  std::ifstream file(path, std::ios::binary);
  std::string start(kServeRecordingMagic.size(), '\0');
  file.read(start.data(), static_cast<std::streamsize>(start.size()));
  start.resize(static_cast<size_t>(file.gcount()));
  return !start.empty() && kServeRecordingMagic.starts_with(start);
}

Result<std::unique_ptr<RecordingWriter>> RecordingWriter::Create(const std::string& path) {
  constexpr mode_t kOwnerOnly = 0600;
  const int file = open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, kOwnerOnly);
  if (file < 0) return SystemError(path, errno);
  std::unique_ptr<RecordingWriter> writer(new RecordingWriter(file, path));
  struct stat facts {};
  if (fstat(file, &facts) != 0) return SystemError(path, errno);
  if (!S_ISREG(facts.st_mode)) return writer;
  if (flock(file, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
    return Status(StatusCode::kConflict, path + ": another process is writing it; choose another file with --record");
  }
  if (fchmod(file, kOwnerOnly) != 0 || ftruncate(file, 0) != 0) return SystemError(path, errno);
  return writer;
}

RecordingWriter::~RecordingWriter() {
  close(file_);
}

void RecordingWriter::Append(ByteView part) {
  if (!status_.ok()) return;
  if (const int error = WriteAll(file_, part); error != 0) status_ = SystemError(path_, error);
}

}  // namespace orrery::faults
