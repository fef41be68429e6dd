#include "faults/serve/user_command.h"

#include <poll.h>
#include <sys/wait.h>

#include <csignal>

#include "faults/process/child_process.h"

namespace orrery::faults {
namespace {

constexpr Duration kTerminatePatience = seconds(3);
constexpr Duration kTerminatePoll = milliseconds(10);

}  // namespace

Status UserCommand::Start(const std::vector<std::string>& words, const std::vector<std::string>& environment) {
  (void)std::signal(SIGCHLD, SIG_DFL);  // If our parent ignores it, the exit code would be discarded.
  ORRERY_ASSIGN_OR_RETURN(pid_, SpawnProcess(words, {.environment = environment, .search_path = true}));
  return Status::Ok();
}

bool UserCommand::Running() {
  if (pid_ < 0) return false;
  int status = 0;
  if (waitpid(pid_, &status, WNOHANG) != pid_) return true;
  pid_ = -1;
  exit_code_ = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
  return false;
}

void UserCommand::Stop() {
  if (Running()) kill(pid_, SIGTERM);
  for (Duration waited{0}; Running(); waited += kTerminatePoll) {
    if (waited >= kTerminatePatience) kill(pid_, SIGKILL);
    SleepRealTime(kTerminatePoll);
  }
}

void SleepRealTime(Duration span) {
  const timespec timeout{.tv_sec = span / seconds(1), .tv_nsec = (span % seconds(1)).count()};
  ppoll(nullptr, 0, &timeout, nullptr);
}

}  // namespace orrery::faults
