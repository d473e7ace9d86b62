# shellcheck shell=bash
# What all scripts share. They run in the root of the repository.

# Programs and images are kept outside of the checkout, for later runs.
export MAINSTAY_CACHE=${MAINSTAY_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/mainstay}
export TARGET=${CARGO_TARGET_DIR:-$PWD/target}
# The launcher of the local cluster: tests/local-cluster/README.md.
export LAUNCHER=$TARGET/debug/examples/cluster
# The state folders of the two local clusters.
export ONE_NODE=$MAINSTAY_CACHE/cluster TWO_NODES=$MAINSTAY_CACHE/cluster-of-two
# The requests of Mainstay in the last run of each suite on a cluster.
export AUDIT_LOGS=$TARGET/audit-logs
# Arguments of cargo for the three test binaries. Unit tests need no other program.
# shellcheck disable=SC2034 # used by the scripts that source this one
TEST_BINARIES=(--workspace --test e2e --test integration --test simulation)

fail() {
  echo "$*" >&2
  exit 2
}

# Builds the launcher without Mainstay.
build_launcher() {
  cargo build --quiet --package mainstay-local-cluster --example cluster
}

# Seconds as minutes:seconds.
format_duration() {
  printf '%d:%02d' $(($1 / 60)) $(($1 % 60))
}
