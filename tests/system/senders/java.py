"""The Java programs in this directory."""

import subprocess
from pathlib import Path

from tests.support.maven import download_jars
from tests.support.programs import require_program

JAVA_SDK = "1.69.1"


def run_java(directory, source, *arguments):
    """Run a source file with the OpenTelemetry SDK, and return its output. directory: for temporary files."""
    java = [require_program("java"), "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]
    artifacts = [f"io.opentelemetry:opentelemetry-{name}:{JAVA_SDK}" for name in ("sdk", "exporter-otlp")]
    class_path = download_jars(directory, f"opentelemetry-{JAVA_SDK}", *artifacts)
    command = [*java, "-cp", class_path, Path(__file__).with_name(source), *arguments]
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout
