# shellcheck shell=bash
# What all scripts share. They run in the root of the repository.

# Programs and images are kept outside of the checkout, for later runs.
export MAINSTAY_CACHE=${MAINSTAY_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/mainstay}
export TARGET=${CARGO_TARGET_DIR:-$PWD/target}
# The launcher of the local cluster: tests/local-cluster/README.md.
export LAUNCHER=$TARGET/debug/examples/cluster
# The state folders of the local clusters.
export ONE_NODE=$MAINSTAY_CACHE/cluster TWO_NODES=$MAINSTAY_CACHE/cluster-of-two ACCEPTANCE=$MAINSTAY_CACHE/acceptance
# The requests of Mainstay in the last run of each suite on a cluster.
export AUDIT_LOGS=$TARGET/audit-logs
# Arguments of cargo for the test binaries of suites, and for the optimised one. Unit tests need no other program.
# shellcheck disable=SC2034 # used by the scripts that source this one
TEST_BINARIES=(--workspace --test e2e --test integration) SIMULATION_BINARY=(--config .config/optimised.toml --workspace --test simulation)

fail() {
  echo "$*" >&2
  exit 2
}

# Builds the launcher without Mainstay.
build_launcher() {
  cargo build --quiet --package mainstay-local-cluster --example cluster
}

version() {
  sed -n 's/^version = "\(.*\)"$/\1/p' Cargo.toml
}

# Architectures have the names that images use.
host_arch() {
  uname -m | sed 's/x86_64/amd64/; s/aarch64/arm64/'
}

rust_target() {
  case $1 in
    amd64) echo x86_64-unknown-linux-gnu ;;
    arm64) echo aarch64-unknown-linux-gnu ;;
    *) fail "the architectures are amd64 and arm64, not '$1'" ;;
  esac
}

c_compiler() {
  if [[ $1 == "$(host_arch)" ]]; then echo cc; else echo "$(rust_target "$1" | sed 's/-unknown//')-gcc"; fi
}

sha256() {
  sha256sum <"$1" | cut -d' ' -f1
}

# The time of all files in archives, in Unix seconds.
commit_time() {
  echo "${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || echo 0)}"
}

# Prints an archive of a folder's content that does not depend on who packs it, or when.
reproducible_tar() {
  find "$1" -mindepth 1 -printf '%P\0' | LC_ALL=C sort -z | tar --create --file - --format ustar --directory "$1" \
    --owner 0 --group 0 --numeric-owner --mtime "@$(commit_time)" --no-recursion --null --files-from -
}

# Seconds as minutes:seconds.
format_duration() {
  printf '%d:%02d' $(($1 / 60)) $(($1 % 60))
}
