#!/bin/sh
# Fail with advice unless a program has at least some version: require.sh Rust 1.100 https://rustup.rs/ cargo
name=$1 minimum=$2 url=$3 program=$4
version=$("$program" --version 2>/dev/null | grep -oE '[0-9]+\.[0-9.]+' | head -n 1)
if ! printf '%s\n' "$minimum" "$version" | sort --version-sort --check=quiet; then
    echo "Spanhouse needs $name $minimum, but '$program' is ${version:-missing}. Get it from $url" >&2
    exit 1
fi
