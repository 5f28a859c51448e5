"""A wall clock that differs from the machine's, for processes that tests start."""

import struct
import subprocess
from pathlib import Path

from tests.support.programs import MACHINE_PATH, require_program

# The engine is loaded with RTLD_DEEPBIND, with which it would use the functions of the C library.
_SOURCE = """
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static const volatile long long *offset;

__attribute__((constructor)) static void map_offset(void) {
    offset = mmap(NULL, sizeof *offset, PROT_READ, MAP_SHARED, open(OFFSET_FILE, O_RDONLY), 0);
}

int clock_gettime(clockid_t clock, struct timespec *now) {
    int error = syscall(SYS_clock_gettime, clock, now);
    if (!error && offset && clock == CLOCK_REALTIME) now->tv_sec += *offset;
    return error;
}

time_t time(time_t *result) {
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    if (result) *result = now.tv_sec;
    return now.tv_sec;
}

void *dlopen(const char *path, int mode) {
    return ((void *(*)(const char *, int))dlsym(RTLD_NEXT, "dlopen"))(path, mode & ~RTLD_DEEPBIND);
}
"""


class ShiftedClock:
    """environment: for a process that starts cold. The clock of its TTL merges is shifted too, but not `now64()`."""

    def __init__(self, directory: Path) -> None:
        self._file, library = directory / "offset", directory / "shifted_clock.so"
        self._file.write_bytes(bytes(8))
        options = ["-shared", "-fPIC", f'-DOFFSET_FILE="{self._file}"', "-o", library, "-x", "c", "-"]
        subprocess.run(
            [require_program("cc"), *options], input=_SOURCE.encode(), env={"PATH": MACHINE_PATH}, check=True
        )
        self.environment = {"LD_PRELOAD": str(library)}

    def shift(self, seconds: int) -> None:
        """Set the difference from the machine's clock, also for running processes."""
        with self._file.open("r+b") as file:
            file.write(struct.pack("q", seconds))
