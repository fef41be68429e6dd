#include "faults/process/child_process.h"

#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

namespace orrery::faults {
namespace {

std::vector<char*> Pointers(std::vector<std::string>& words) {
  std::vector<char*> pointers;
  for (std::string& word : words) pointers.push_back(word.data());
  pointers.push_back(nullptr);
  return pointers;
}

/// Each name appears once: of two entries, getenv() takes the first and shells take the last.
std::vector<std::string> WithInherited(const std::vector<std::string>& own) {
  std::vector<std::string> all = own;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view inherited = *entry;
    const std::string_view name = inherited.substr(0, inherited.find('=') + 1);
    const auto replaces = [name](const std::string& variable) { return variable.starts_with(name); };
    if (std::ranges::none_of(own, replaces)) all.emplace_back(inherited);
  }
  return all;
}

}  // namespace

Result<int> SpawnProcess(std::vector<std::string> arguments, SpawnOptions options) {
  options.environment = WithInherited(options.environment);
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  if (options.output >= 0) posix_spawn_file_actions_adddup2(&actions, options.output, STDOUT_FILENO);
  if (options.errors >= 0) posix_spawn_file_actions_adddup2(&actions, options.errors, STDERR_FILENO);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  if (options.detached) {
    posix_spawn_file_actions_addopen(&actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETPGROUP);
    posix_spawnattr_setpgroup(&attributes, 0);
  }
  pid_t pid = -1;
  const auto spawn = options.search_path ? posix_spawnp : posix_spawn;
  const int error = spawn(&pid, arguments.at(0).c_str(), &actions, &attributes, Pointers(arguments).data(),
                          Pointers(options.environment).data());
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&actions);
  if (error == 0) return pid;
  return Status(StatusCode::kIoError, "cannot start " + arguments[0] + ": " + std::strerror(error));
}

Result<ChildProcess> ChildProcess::Start(const std::vector<std::string>& arguments,
                                         const std::vector<std::string>& environment) {
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) return Status(StatusCode::kIoError, std::string("pipe: ") + std::strerror(errno));
  const Result<int> pid = SpawnProcess(arguments, {.environment = environment, .output = ends[1]});
  close(ends[1]);
  if (pid.ok()) return ChildProcess(*pid, ends[0]);
  close(ends[0]);
  return pid.status();
}

ChildProcess::ChildProcess(ChildProcess&& other) noexcept : pid_(other.pid_), output_(other.output_) {
  other.pid_ = -1;
  other.output_ = -1;
}

ChildProcess::~ChildProcess() {
  if (pid_ <= 0) return;
  kill(pid_, SIGKILL);
  close(output_);
  waitpid(pid_, nullptr, 0);
}

ChildResult ChildProcess::Wait() {
  ChildResult result;
  char buffer[65536];
  for (ssize_t got = 0; (got = read(output_, buffer, sizeof(buffer))) != 0;) {
    if (got > 0) result.output.append(buffer, static_cast<size_t>(got));
    if (got < 0 && errno != EINTR) break;
  }
  close(output_);
  int status = 0;
  while (waitpid(pid_, &status, 0) < 0 && errno == EINTR) {
  }
  pid_ = -1;
  result.exit_code = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
  return result;
}

}  // namespace orrery::faults
