#include "runtime/real/os_encryption.h"

#include <fcntl.h>
#include <openssl/rand.h>
#include <poll.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <filesystem>
#include <thread>

#include "runtime/encryption/encrypted_disk.h"
#include "runtime/real/posix_error.h"
#include "runtime/real/real_disk.h"
#include "runtime/real/whole_file.h"

namespace orrery::encryption {
namespace {

using SteadyClock = std::chrono::steady_clock;

constexpr size_t kKeyTextBytesMax = size_t{64} << 10;
constexpr std::chrono::seconds kKeyPatience(60);
constexpr std::chrono::milliseconds kKeyPoll(5);

Status KeyTimeout() {
  return {StatusCode::kUnavailable, "it has not ended within " + std::to_string(kKeyPatience.count()) + " s"};
}

Result<std::string> ReadKeyText(const FileDescriptor& in, SteadyClock::time_point deadline) {
  std::string text(kKeyTextBytesMax + 1, '\0');
  size_t size = 0;
  while (size < text.size()) {
    if (SteadyClock::now() >= deadline) return KeyTimeout();
    pollfd wanted{.fd = in.get(), .events = POLLIN, .revents = 0};
    if (::poll(&wanted, 1, kKeyPoll.count()) <= 0) continue;
    const ssize_t got = ::read(in.get(), text.data() + size, text.size() - size);
    if (got == 0) return text.substr(0, size);
    if (got < 0 && errno != EINTR && errno != EAGAIN) {
      return Status(StatusCode::kInvalidArgument, std::generic_category().message(errno));
    }
    size += static_cast<size_t>(std::max<ssize_t>(got, 0));
  }
  return Status(StatusCode::kInvalidArgument, "it has more than " + std::to_string(kKeyTextBytesMax) + " bytes");
}

Result<std::string> ReadKeyFile(const std::string& path) {
  const FileDescriptor file(::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
  if (!file.valid()) return Status(StatusCode::kInvalidArgument, std::generic_category().message(errno));
  return ReadKeyText(file, SteadyClock::now() + kKeyPatience);
}

Status AwaitKeyCommand(pid_t child, SteadyClock::time_point deadline) {
  int state = 0;
  // If the application reaps children itself this fails, and the output alone decides.
  while (::waitpid(child, &state, WNOHANG) == 0) {
    if (SteadyClock::now() >= deadline) {
      ::kill(child, SIGKILL);
      ::waitpid(child, &state, 0);
      return KeyTimeout();
    }
    std::this_thread::sleep_for(kKeyPoll);
  }
  if (state == 0) return Status::Ok();
  return {StatusCode::kUnavailable, WIFEXITED(state)
                                        ? "it has failed with exit code " + std::to_string(WEXITSTATUS(state))
                                        : "it was killed by signal " + std::to_string(WTERMSIG(state))};
}

Result<std::string> RunKeyCommand(std::string command) {
  std::array<int, 2> ends = {};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) return PosixError("cannot create", "a pipe", errno);
  const FileDescriptor output(ends[0]);
  pid_t child = 0;
  {
    const FileDescriptor input(ends[1]);
    std::string shell = "/bin/sh";
    std::string flag = "-c";
    const std::array<char*, 4> words = {shell.data(), flag.data(), command.data(), nullptr};
    posix_spawn_file_actions_t actions;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, input.get(), STDOUT_FILENO);
    posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    const int error = ::posix_spawn(&child, shell.c_str(), &actions, nullptr, words.data(), environ);
    posix_spawn_file_actions_destroy(&actions);
    if (error != 0) return Status(StatusCode::kUnavailable, shell + ": " + std::generic_category().message(error));
  }
  const SteadyClock::time_point deadline = SteadyClock::now() + kKeyPatience;
  Result<std::string> text = ReadKeyText(output, deadline);
  const Status ended = AwaitKeyCommand(child, text.ok() ? deadline : SteadyClock::now());
  return text.ok() && !ended.ok() ? ended : text;
}

}  // namespace

void OsEntropy(std::span<char> out) {
  const int drawn = RAND_priv_bytes(reinterpret_cast<unsigned char*>(out.data()), static_cast<int>(out.size()));
  ORRERY_ASSERT_THAT(drawn == 1, "the system has no entropy");
}

Result<Options> LoadKeys(const KeySource& source) {
  if (source.empty()) return Options();
  if (int{source.file.empty()} + int{source.command.empty()} + int{source.text.empty()} != 2) {
    return Status(StatusCode::kInvalidArgument, "the master keys have more than one source");
  }
  if ((source.file + source.command).find('\0') != std::string::npos) {
    return Status(StatusCode::kInvalidArgument, "the source of the master keys contains a NUL byte");
  }
  // A command may hold credentials, so it is not quoted.
  const std::string what = !source.file.empty()      ? "the key file " + Printable(source.file, source.file.size())
                           : !source.command.empty() ? "the key command"
                                                     : "the master keys";
  const Result<std::string> text = !source.file.empty()      ? ReadKeyFile(source.file)
                                   : !source.command.empty() ? RunKeyCommand(source.command)
                                                             : source.text;
  Result<std::vector<Key>> keys = text.ok() ? ParseMasterKeys(*text) : text.status();
  // A pipeline succeeds if its last command does, so bad output may only mean that a key service is away for now.
  if (!keys.ok() && !source.command.empty()) {
    return Status(StatusCode::kUnavailable, std::string(keys.status().message())).Wrap(what);
  }
  if (!keys.ok()) return keys.status().Wrap(what);
  return Options{.master_keys = *std::move(keys), .entropy = OsEntropy};
}

Status CheckKeys(const std::string& directory, const Options& options) {
  if (std::error_code absent; !std::filesystem::is_directory(directory, absent)) return Status::Ok();
  const std::atomic<bool> refuses_changes = true;
  RealDisk disk(directory, &refuses_changes);
  return EncryptedDisk::Unlock(disk, options).status();
}

Options LeavingAsItIs(const std::string& directory, Options options) {
  options.allows_plain = true;
  if (const Result<KeyIds> ids = ReadKeyIds(ReadWholeFile(directory + "/" + kKeyRecordName).value_or("")); ids.ok()) {
    std::partition(options.master_keys.begin(), options.master_keys.end(),
                   [&](const Key& key) { return key.Id() == ids->master; });
  }
  return options;
}

}  // namespace orrery::encryption
