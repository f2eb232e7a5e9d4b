"""Waits for the work that a server does after its load, such as expiring instances."""

import os
import time
from pathlib import Path

# Three JVMs without clients use about 0.2.
IDLE_CORES = 0.3
# Nacos compares its replicas at this interval.
WINDOW_SECONDS = 5
MOST_WINDOWS = 24
# After this time without a heartbeat, a server removes an instance.
EXPIRY_SECONDS = 30


def busy_seconds() -> float:
    """The CPU time of all processes since the machine started."""
    user, nice, system = map(int, Path("/proc/stat").read_text().split()[1:4])
    return (user + nice + system) / os.sysconf("SC_CLK_TCK")


def wait_until_idle(instances_are_left: bool = False) -> bool:
    """False if the machine stays busy. A server seems idle until the instances that are left begin to expire."""
    if instances_are_left:
        time.sleep(EXPIRY_SECONDS)
    for _ in range(MOST_WINDOWS):
        before = busy_seconds()
        time.sleep(WINDOW_SECONDS)
        if busy_seconds() - before < IDLE_CORES * WINDOW_SECONDS:
            return True
    return False
