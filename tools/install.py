"""Install Spanhouse into a virtual environment at the pinned versions. `make` runs this before its other targets.

It needs only the standard library, and repeats only the steps whose sources have changed.

    uv        only the environment and uv
    product   also Spanhouse, the demo shop and the native module; downloads Rust or repeats a failed build if necessary
    demo      the same without a download; the first module is not optimized, and replaced in the background
    tools     also the tools for development; until another goal has built the module, it is not optimized
    pip       runs `uv pip install` with the remaining arguments

NATIVE_BUILD=skip leaves out the native module, and NATIVE_BUILD=required fails without it.
NATIVE_DOWNLOAD=on or off says whether a machine without Rust may download it.
"""

import argparse
import fcntl
import os
import re
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterable, Mapping
from concurrent.futures import ThreadPoolExecutor
from functools import cached_property
from pathlib import Path

DEMO_PINS = Path("constraints/demo.txt")
DEV_PINS = Path("constraints/dev.txt")
LOCK_FILE = Path("build/install.lock")
PINNED_WHEELS = ("--only-binary", ":all:", "--require-hashes", "--requirements")
PROJECT_FILES = (
    "pyproject.toml",
    "agent/pyproject.toml",
    "instrumentation/pyproject.toml",
    "instrumentation/bundle.txt",
)
NATIVE_FILES = ("Cargo.*", "pyproject.toml", "*.pyi", "src/**/*.rs")
# The messages of native/build_backend start with this. The other output of a build is that of the compiler.
PROGRESS_PREFIX = "spanhouse-native: "
# This script also runs on other Pythons, so that it can get the one of the server, which is not free-threaded.
RUNS_SERVER = "import sys; sys.exit(sys.version_info[:2] != (3, 14) or 't' in sys.abiflags)"
REDUCED_MODE = (
    "Without its native module, Spanhouse runs in the reduced mode, which is slower and has other alerts and answers."
)
LOWEST_PRIORITY = 19
# By the profile of Cargo.
NATIVE_STAMPS = {"release": ".native", "dev": ".native-dev"}


class InstallError(Exception):
    """A step has failed. The message says why, or what to do."""


class Environment:
    """A virtual environment with uv. The time of a stamp file in it says when a step was done."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory.absolute()
        self.python = self.directory / "bin/python"
        self.uv = self.directory / "bin/uv"

    def has_done(self, stamp: str) -> bool:
        return (self.directory / stamp).exists()

    def is_current(self, stamp: str, sources: Iterable[Path]) -> bool:
        path = self.directory / stamp
        return self.has_done(stamp) and all(source.stat().st_mtime <= path.stat().st_mtime for source in sources)

    def record(self, stamp: str) -> None:
        (self.directory / stamp).write_bytes(bytes(self.directory))

    def is_complete(self) -> bool:
        """Return whether it has uv, and is isolated. After an interrupted removal, its Python may be the system's."""
        return self.uv.exists() and (self.directory / "pyvenv.cfg").exists()

    def has_moved(self) -> bool:
        """Return whether the environment was created elsewhere. Its scripts then name paths that are wrong."""
        return (self.directory / ".created").read_bytes() != bytes(self.directory)

    def can_import(self, module: str) -> bool:
        return succeeds(self.python, "-c", f"import {module}")

    def runs_server(self) -> bool:
        return succeeds(self.python, "-c", RUNS_SERVER)

    def uninstall_native(self) -> None:
        """Remove an outdated module, whose blocks may not match the tables."""
        run(self.uv, "pip", "uninstall", "--quiet", "--python", self.python, "spanhouse-native")

    def install(self, *arguments: str | Path) -> None:
        """Run `uv pip install`. The pins are complete, so it need not look for dependencies."""
        options = ("--quiet", "--python", self.python, "--no-deps")
        if output := run(self.uv, "pip", "install", *options, *arguments, variables=self._index):
            print(output, file=sys.stderr)

    def write_pins(self, *names: str) -> Path:
        """Write a requirements file with the pins of some packages and their hashes."""
        pins = re.findall(rf"^(?:{'|'.join(names)})==(?:.*\\\n)*.*\n", DEV_PINS.read_text("utf-8"), re.MULTILINE)
        path = self.directory / f"{names[0]}.txt"
        path.write_text("".join(pins), "utf-8")
        return path

    @cached_property
    def _index(self) -> dict[str, str]:
        """Return the variable that gives uv the index of pip, whose configuration uv does not read."""
        index = os.environ.get("UV_DEFAULT_INDEX") or os.environ.get("PIP_INDEX_URL")
        index = index or read_output(self.python, "-m", "pip", "config", "get", "global.index-url")
        return {"UV_DEFAULT_INDEX": index} if index else {}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--venv", type=Path, default=Path(".venv"))
    parser.add_argument("goal", choices=["uv", "demo", "tools", "product", "pip"])
    parser.add_argument("arguments", nargs=argparse.REMAINDER)
    options = parser.parse_args()
    signal.signal(signal.SIGINT, signal.SIG_DFL)  # otherwise an interrupted build would count as a failed one
    environment = Environment(options.venv)
    try:
        if options.goal == "pip":
            environment.install(*options.arguments)
        else:
            install(environment, options.goal)
    except InstallError as error:
        sys.exit(str(error))


def install(environment: Environment, goal: str) -> None:
    lock_checkout()
    create_environment(environment)
    if goal == "uv":
        return
    is_quick = goal != "product" and not environment.has_done(NATIVE_STAMPS["release"])
    with ThreadPoolExecutor() as pool:
        native = pool.submit(install_native, environment, "dev" if is_quick else "release", goal)
        install_packages(environment)
        if goal == "tools":
            install_tools(environment)
        native.result()
    if goal == "demo" and is_quick and environment.can_import("spanhouse_native"):
        optimize_native_in_background(environment)


def lock_checkout() -> None:
    """Wait for other installations in this checkout. The lock ends with this process and its forks."""
    LOCK_FILE.parent.mkdir(exist_ok=True)
    descriptor = os.open(LOCK_FILE, os.O_RDWR | os.O_CREAT, 0o666)
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        report("Waiting for another installation in this checkout")
        fcntl.flock(descriptor, fcntl.LOCK_EX)


def create_environment(environment: Environment) -> None:
    if not environment.has_done(".created") and environment.is_complete() and environment.runs_server():
        adopt_environment(environment)
    if environment.is_current(".created", [DEV_PINS]) and environment.is_complete() and not environment.has_moved():
        return
    report(f"Creating {environment.directory.name} with Python {sys.version.split()[0]}")
    create_with_uv(environment, sys.executable)
    if not environment.runs_server():
        report("The server does not run on this Python; getting Python 3.14 with uv")
        try:
            run(environment.uv, "python", "install", "--no-bin", "3.14")
            python = read_output(environment.uv, "python", "find", "--system", "--managed-python", "3.14+gil")
            create_with_uv(environment, python)
        except InstallError as error:
            advice = "Cannot get Python 3.14. Install it, for example with: uv python install 3.14"
            raise InstallError(f"{error}\n{advice}") from error
    environment.record(".created")


def adopt_environment(environment: Environment) -> None:
    """Continue with an environment that another program has created, such as `uv sync`."""
    if environment.can_import("spanhouse_native") and not environment.has_done(NATIVE_STAMPS["release"]):
        environment.record(NATIVE_STAMPS["release"])
        os.utime(environment.directory / NATIVE_STAMPS["release"], (0, 0))  # its sources are unknown
    environment.record(".created")


def create_with_uv(environment: Environment, python: str) -> None:
    run(python, "-m", "venv", "--clear", environment.directory)
    options = ("--quiet", "--disable-pip-version-check", "--require-hashes")
    run(environment.python, "-m", "pip", "install", *options, "--requirement", environment.write_pins("uv"))


def install_packages(environment: Environment) -> None:
    """Install the Python packages. Their build hook, ui/build_hook.py, builds the web UI and the manual."""
    page_files = read_output("git", "ls-files", "ui", "docs", "*.md").splitlines()
    sources = [DEMO_PINS, *map(Path, (*PROJECT_FILES, *page_files))]
    if environment.is_current(".packages", filter(Path.exists, sources)):
        return
    done = start_step("Installing the packages and building the web UI")
    environment.install(*PINNED_WHEELS, DEMO_PINS)
    projects = ("--editable", ".", "--editable", "instrumentation", "--editable", "agent")
    environment.install("--build-constraints", "constraints/build.txt", *projects)
    environment.record(".packages")
    done()


def install_tools(environment: Environment) -> None:
    if environment.is_current(".tools", [DEV_PINS]):
        return
    done = start_step("Installing the tools for development")
    environment.install(*PINNED_WHEELS, DEV_PINS)
    environment.record(".tools")
    done()


def optimize_native_in_background(environment: Environment) -> None:
    """Continue in a child process. Ctrl-C stops it with the demo, and Cargo resumes its work the next time."""
    report("The demo warns that its module is not optimized. That is done in the background, for its next start.")
    if os.fork() == 0:
        os.nice(LOWEST_PRIORITY)
        if remedy := try_native_build(environment, "release", "off"):
            print(f"The native module stays without optimization. For full speed, {remedy}.", file=sys.stderr)
        else:
            environment.record(NATIVE_STAMPS["release"])


def install_native(environment: Environment, profile: str, goal: str) -> None:
    """Install the native module, or else say how to get it."""
    stamp, sources = NATIVE_STAMPS[profile], list_native_sources()
    if environment.is_current(stamp, sources) and (goal == "tools" or environment.can_import("spanhouse_native")):
        return
    download = os.environ.get("NATIVE_DOWNLOAD", "on" if goal == "product" else "off")
    if remedy := try_native_build(environment, profile, download):
        environment.uninstall_native()
        problem = f"{REDUCED_MODE} To end it, {remedy}."
        if os.environ.get("NATIVE_BUILD") == "required":
            raise InstallError(problem)
        print(problem, file=sys.stderr)
    environment.record(stamp)


def list_native_sources() -> list[Path]:
    return [path for pattern in NATIVE_FILES for path in Path("native").glob(pattern)]


def try_native_build(environment: Environment, profile: str, download: str) -> str | None:
    """Build and install the native module. Return what the user has to do if that is not possible."""
    if os.environ.get("NATIVE_BUILD") == "skip":
        return "run make install without NATIVE_BUILD=skip"
    if download == "off" and not succeeds("cargo", "--version"):
        return "run make install NATIVE_DOWNLOAD=on, which downloads Rust"
    done = start_step("Compiling the native module" + (" without optimization" if profile == "dev" else ""))
    try:
        environment.install("--reinstall", build_native_wheel(environment, profile, download))
    except InstallError as error:
        print(error, file=sys.stderr)
        return "correct the error above, and run make install"
    done()
    return None


def build_native_wheel(environment: Environment, profile: str, download: str) -> Path:
    # The build tools get a directory of their own, because uv locks the environment while it installs other packages.
    directory = environment.directory / "native"
    shutil.rmtree(directory, ignore_errors=True)
    environment.install("--target", directory, *PINNED_WHEELS, environment.write_pins("maturin"))
    variables = {
        "MATURIN_PEP517_ARGS": f"--profile={profile}",
        "NATIVE_BUILD": "required",
        "NATIVE_DOWNLOAD": download,
        "PYTHONPATH": str(directory),
        "PATH": os.pathsep.join([str(directory / "bin"), *os.get_exec_path()]),
    }
    build = "import sys, build_backend; build_backend.build_wheel(sys.argv[1])"
    run(environment.python, "-c", build, directory, directory="native", variables=variables)
    return next(directory.glob("*.whl"))


def start_step(title: str) -> Callable[[], None]:
    """Report the start of a step, and return the function that reports its end."""
    start = time.monotonic()
    report(f"{title} ...")
    return lambda: report(f"{title}: done after {time.monotonic() - start:.0f} s")


def report(message: str) -> None:
    print(f"{message}\n", end="", flush=True)  # one write, because two threads report


def run(*command: str | Path, directory: str = ".", variables: Mapping[str, str] | None = None) -> str:
    """Run a command, and return its output. Raises InstallError with that output if the command fails."""
    lines = []
    try:
        with subprocess.Popen(
            command,
            cwd=directory,
            env={**os.environ, **(variables or {})},
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            errors="replace",
        ) as process:
            for line in process.stdout or ():
                if line.startswith(PROGRESS_PREFIX):
                    report(line.rstrip())
                else:
                    lines.append(line)
    except OSError as error:
        raise InstallError(f"Cannot run {command[0]}: {error}") from error
    output = "".join(lines).rstrip()
    if process.returncode:
        raise InstallError(output or f"{command[0]} ended with exit code {process.returncode}")
    return output


def read_output(*command: str | Path) -> str:
    """Return the standard output of a command, or nothing if it is missing or fails."""
    try:
        return subprocess.run(command, capture_output=True, text=True, check=True).stdout.strip()
    except (OSError, subprocess.CalledProcessError):
        return ""


def succeeds(*command: str | Path) -> bool:
    try:
        run(*command)
    except InstallError:
        return False
    return True


if __name__ == "__main__":
    main()
