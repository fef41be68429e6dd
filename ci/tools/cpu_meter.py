"""What servers cost while a load runs."""

import threading
import time

from process_tree import read_stat


def cpu_seconds(pids):
    """User and system time of the processes, all threads."""
    return sum(read_stat(pid).cpu_seconds for pid in pids)


class CpuMeter:
    """CPU use of the servers while a load runs, sampled inside its measured window."""

    def __init__(self, pids, seconds, warmup):
        self.rate = None
        self._pids, self._seconds, self._warmup = pids, seconds, warmup
        self._thread = threading.Thread(target=self._run, daemon=True)
        self._thread.start()

    def _run(self):
        margin = min(0.3, self._seconds / 10)
        time.sleep(self._warmup + margin)
        begun, before = time.monotonic(), cpu_seconds(self._pids)
        time.sleep(self._seconds - 2 * margin)
        self.rate = (cpu_seconds(self._pids) - before) / (time.monotonic() - begun)

    def result(self):
        """CPU seconds a second."""
        self._thread.join()
        return self.rate
