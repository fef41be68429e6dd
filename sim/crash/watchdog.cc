#include "sim/crash/watchdog.h"

#include <poll.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <ctime>
#include <fstream>
#include <string>

#include "sim/crash/crash_report.h"
#include "sim/crash/inside_module.h"
#include "sim/inside_node.h"

namespace orrery::sim {
namespace {

constexpr timespec kWatchdogPeriod = {.tv_sec = 0, .tv_nsec = 250'000'000};
constexpr int kSleepingLooksMax = 8;
/// A process that only wakes for the watchdog uses less CPU time between two looks.
constexpr double kSleeperSecondsMax = 0.005;
constexpr double kStepSecondsMax = 30;
constexpr double kTurnSecondsMax = 100;

double CpuSecondsOf(const rusage& usage) {
  return static_cast<double>(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
         static_cast<double>(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6;
}

/// Somebody has stopped the process in a debugger, or does not read what it prints.
bool IsHeldByUser() {
  const OutsideNode outside;
  pollfd outputs[] = {{.fd = STDOUT_FILENO, .events = POLLOUT}, {.fd = STDERR_FILENO, .events = POLLOUT}};
  if (poll(outputs, 2, 0) != 2) return true;
  std::ifstream status("/proc/self/status");  // lint: allow(file) it only decides whether to end the process
  for (std::string line; std::getline(status, line);) {
    if (line.starts_with("TracerPid:")) return line != "TracerPid:\t0";
  }
  return false;
}

/// Counts looks and CPU time, never real time, which also passes while the machine stands still.
class Watchdog {
 public:
  void Look(bool is_at_cpu_limit) {
    rusage now = {};
    getrusage(RUSAGE_SELF, &now);
    const double cpu = CpuSecondsOf(now);
    const InsideModule* const module = InsideModule::Current();
    const bool is_same_turn = (InsideNode::Current() != nullptr || module != nullptr) && InsideNode::turns() == turn_;
    const bool has_slept = now.ru_nvcsw > last_.ru_nvcsw && now.ru_majflt == last_.ru_majflt &&
                           cpu - CpuSecondsOf(last_) < kSleeperSecondsMax;
    const bool may_wait = orrery_sim_inside_node == 0 && module == nullptr;  // The harness does, as for a trace.
    sleeping_looks_ = is_same_turn && has_slept && !may_wait ? sleeping_looks_ + 1 : 0;
    if (!is_same_turn) turn_seen_at_ = cpu;
    turn_ = InsideNode::turns();
    last_ = now;
    if (sleeping_looks_ >= kSleepingLooksMax) {
      if (!IsHeldByUser()) ReportCrash(kBlocks);
      sleeping_looks_ = 0;
    }
    const double computed = cpu - turn_seen_at_;
    const bool is_too_long =
        module == nullptr ? computed > kTurnSecondsMax : module->is_step() && computed > kStepSecondsMax;
    if (is_too_long || (is_at_cpu_limit && computed > cpu / 2)) ReportCrash(kHangs);
  }

 private:
  uint64_t turn_ = 0;
  double turn_seen_at_ = 0;  ///< In CPU seconds of the process.
  int sleeping_looks_ = 0;
  rusage last_ = {};
};

void WatchdogSignal(int number) {
  static Watchdog watchdog;  // lint: allow(global) a signal handler has no other state
  const int saved = errno;
  watchdog.Look(number == SIGXCPU);
  if (number == SIGXCPU) {  // The run is only long, and ends as it would without this handler.
    std::signal(SIGXCPU, SIG_DFL);
    std::raise(SIGXCPU);
  }
  errno = saved;
}

}  // namespace

void StartWatchdog() {
  struct sigaction action {};
  action.sa_handler = WatchdogSignal;
  action.sa_flags = SA_ONSTACK | SA_RESTART;
  for (const int number : {SIGALRM, SIGXCPU}) sigaddset(&action.sa_mask, number);
  for (const int number : {SIGALRM, SIGXCPU}) sigaction(number, &action, nullptr);
  timer_t timer = {};
  const itimerspec period = {.it_interval = kWatchdogPeriod, .it_value = kWatchdogPeriod};
  // Without a timer, the limits of a campaign still end the run.
  if (timer_create(CLOCK_MONOTONIC, nullptr, &timer) == 0) timer_settime(timer, 0, &period, nullptr);
}

}  // namespace orrery::sim
