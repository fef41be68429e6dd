#include "faults/serve/user_command.h"

#include <poll.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "faults/process/child_process.h"
#include "faults/process/interrupt.h"

namespace orrery::faults {
namespace {

constexpr Duration kTerminatePatience = seconds(3);
constexpr Duration kTerminatePoll = milliseconds(10);

std::set<int> ChildrenInSession() {
  std::set<int> children;
  std::error_code error;
  for (std::filesystem::directory_iterator each("/proc", error), end; !error && each != end; each.increment(error)) {
    std::ifstream stat(each->path() / "stat");  // PID (NAME) STATE PARENT ...
    int pid = 0;
    std::string rest;
    if (!(stat >> pid) || !std::getline(stat, rest, '\0')) continue;
    std::istringstream fields(rest.substr(rest.rfind(')') + 1));
    char state = 0;
    int parent = 0;
    if (fields >> state >> parent && parent == getpid() && getsid(pid) == getsid(0)) children.insert(pid);
  }
  return children;
}

}  // namespace

Status UserCommand::Start(const std::vector<std::string>& words, const std::vector<std::string>& environment) {
  (void)std::signal(SIGCHLD, SIG_DFL);  // If our parent ignores it, the exit code would be discarded.
  // A process group of its own would be simpler, but would take the terminal and Ctrl-C from one of the two.
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  inherited_ = ChildrenInSession();
  ORRERY_ASSIGN_OR_RETURN(pid_, SpawnProcess(words, {.environment = environment, .search_path = true}));
  return Status::Ok();
}

bool UserCommand::Running() {
  int status = 0;
  for (int ended = 0; (ended = waitpid(-1, &status, WNOHANG)) > 0;) {
    if (ended != pid_) continue;
    pid_ = -1;
    exit_code_ = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
  }
  return pid_ >= 0;
}

std::set<int> UserCommand::Processes() const {
  std::set<int> processes = ChildrenInSession();
  std::erase_if(processes, [this](int pid) { return inherited_.contains(pid) || kill(pid, 0) != 0; });
  if (pid_ >= 0) processes.insert(pid_);
  return processes;
}

void UserCommand::Stop() {
  if (!Running() && !(exit_code_ && Interrupted())) return;
  std::set<int> terminated;
  for (Duration waited{0};; waited += kTerminatePoll) {
    const std::set<int> processes = Processes();
    if (processes.empty()) return;
    for (const int pid : processes) {
      if (terminated.insert(pid).second) kill(pid, SIGTERM);
      if (waited >= kTerminatePatience) kill(pid, SIGKILL);
    }
    SleepRealTime(kTerminatePoll);
    Running();
  }
}

void SleepRealTime(Duration span) {
  const timespec timeout{.tv_sec = span / seconds(1), .tv_nsec = (span % seconds(1)).count()};
  ppoll(nullptr, 0, &timeout, nullptr);
}

}  // namespace orrery::faults
