#!/bin/sh
# Lists the missing Debian packages for the test suites on real programs. With --install, installs them.
set -eu

needed="etcd-server runc containernetworking-plugins iptables conntrack iproute2 procps openssl util-linux make gcc
  prometheus prometheus-alertmanager victoria-metrics libfaketime chromium lua5.1"
# Two blockchain nodes need Node.js 18 or later.
command -v npm >/dev/null || needed="$needed nodejs npm"
missing=""
for package in $needed; do
  dpkg-query -W -f='${Status}' "$package" 2>/dev/null | grep -q 'install ok installed' || missing="$missing $package"
done

if [ "${1:-}" = --install ]; then
  if [ -n "$missing" ]; then
    apt-get update -qq
    # shellcheck disable=SC2086
    DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends $missing
  fi
  exit 0
fi
wanted=""
command -v go >/dev/null || wanted="$wanted
  Go 1.26 or newer: https://go.dev/dl"
[ -z "$missing" ] || wanted="$wanted
  apt-get install --no-install-recommends$missing"
[ "$(id -u)" = 0 ] || wanted="$wanted
  root: containers and their networks are created without a container engine"
if [ -n "$wanted" ]; then
  echo "missing:$wanted" >&2
  exit 1
fi
