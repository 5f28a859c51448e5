#!/bin/sh
# Creates the key of the members and a self-signed certificate for compose.yaml. It never overwrites them.
set -eu
cd "$(dirname "$0")"

# Compose mounts each file with its permissions, and the user of the image must read it. The directory keeps others out.
mkdir -m 700 secrets
openssl rand -hex 32 > secrets/members.key
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 825 -subj /CN=spanhouse \
    -addext subjectAltName=DNS:server-1,DNS:server-2,DNS:server-3,IP:127.0.0.1 \
    -keyout secrets/key.pem -out secrets/cert.pem
chmod 644 secrets/*
