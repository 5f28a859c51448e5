"""Run Python code for which Spanhouse's modules seem to be on Windows: `python as_windows.py CODE [ARGUMENT ...]`.

They see its `sys.platform`, and miss the modules and functions that it lacks. Other modules see the real system, so
sockets, paths and processes behave as usual.
"""

import asyncio
import builtins
import fcntl
import os
import select
import signal
import socket
import sys
import time
from types import ModuleType, SimpleNamespace

MISSING_MODULES = {"fcntl", "grp", "pwd", "resource", "termios"}
MISSING_PREFIXES = {
    # `exec` exists, but does not replace the process.
    os: "exec fork register_at_fork getuid geteuid getgid getpg killpg lockf F_T statvfs getloadavg memfd uname sched_",
    select: "poll epoll",
    signal: "SIGHUP SIGQUIT SIGKILL SIGUSR SIGCHLD SIGALRM SIGPIPE SIGPROF SIGRT alarm setitimer pthread_",
    socket: "AF_UNIX MSG_DONTWAIT",
    sys: "abiflags",
    time: "clock_ CLOCK_",
}
real_import = builtins.__import__


def is_caller_simulated():
    return sys._getframe(2).f_globals.get("__name__", "").startswith(("spanhouse_", "__main__"))


class WindowsModule(ModuleType):
    def __getattribute__(self, name):
        if name == "platform" and is_caller_simulated():
            return "win32"
        if name.startswith(tuple(MISSING_PREFIXES.get(self, "").split())) and is_caller_simulated():
            raise AttributeError(f"Windows has no {name}")
        return super().__getattribute__(name)


def import_module(name, *args, **kwargs):
    if name in MISSING_MODULES and is_caller_simulated():
        raise ModuleNotFoundError(name)
    if name == "msvcrt" and is_caller_simulated():
        return SimpleNamespace(
            LK_NBLCK=fcntl.LOCK_EX | fcntl.LOCK_NB,
            LK_UNLCK=fcntl.LOCK_UN,
            locking=lambda descriptor, mode, size: fcntl.flock(descriptor, mode),
        )
    return real_import(name, *args, **kwargs)


def refuse(*_):
    raise NotImplementedError


if __name__ == "__main__":
    for module in MISSING_PREFIXES:
        module.__class__ = WindowsModule
    builtins.__import__ = import_module
    signal.SIGBREAK = signal.Signals.SIGQUIT
    asyncio.SelectorEventLoop.add_signal_handler = refuse
    asyncio.new_event_loop = asyncio.events.new_event_loop = refuse  # the default loop has no `add_reader`
    exec(sys.argv.pop(1), {"__name__": "__main__"})
