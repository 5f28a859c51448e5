#!/bin/sh
# Install the chart in the running kind cluster `spanhouse`, send a span, and find it before and after a restart.
# This script has never run on kind. It needs docker, kind, kubectl, helm and curl.
set -eu
cd "$(dirname "$0")/../.."
trace=5b8efff798038103d269b633813fc60c

in_cluster() { kubectl --context kind-spanhouse --namespace spanhouse "$@"; }
request() { curl --fail --silent --show-error --retry 30 --retry-delay 2 --retry-all-errors "$@"; }

forward_ports() {
    in_cluster rollout status statefulset/spanhouse --timeout=5m
    kubectl --context kind-spanhouse --namespace spanhouse port-forward pod/spanhouse-0 8080 4318 &
    forwarder=$!
}

find_span() {
    request --header "Authorization: Bearer $token" "http://127.0.0.1:8080/api/v1/traces/$trace" | grep "on kind"
}

docker build --file deploy/Containerfile --tag spanhouse:test .
kind load docker-image spanhouse:test --name spanhouse
helm install spanhouse deploy/helm --kube-context kind-spanhouse --namespace spanhouse --create-namespace \
    --set image.tag=test

forward_ports
trap 'kill "$forwarder"' EXIT
token=$(in_cluster exec service/spanhouse -- spanhouse tokens add test --role admin)
now=$(date +%s)000000000
request http://127.0.0.1:4318/v1/traces --json '{"resourceSpans": [{"scopeSpans": [{"spans": [{
    "traceId": "'$trace'", "spanId": "eee19b7ec3c1b174", "name": "on kind",
    "startTimeUnixNano": "'"$now"'", "endTimeUnixNano": "'"$now"'"}]}]}]}'
find_span

kill "$forwarder"
in_cluster rollout restart statefulset/spanhouse
forward_ports
find_span
