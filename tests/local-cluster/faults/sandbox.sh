# shellcheck shell=bash
# Runs one program much as a container would: without root, in a cgroup, on a volume of its own.
#
# The script of a program defines `version`, and may replace `start_partners` and `before_start`. For each role it defines
# `prepare_ROLE`, which fills the volume, `run_ROLE`, which calls `launch`, and `progress_of_ROLE`, which prints a number.

OWNER=65532 PID='' HELPER=''
export HOME=/mnt/home TMPDIR=/mnt/tmp GOMAXPROCS=1
hostname node-0
ip link set lo up
mount -t tmpfs tmpfs /mnt
mkdir -m 777 /mnt/{bin,data,home,partners,tmp}
cd /mnt/partners || exit

CGROUP=/sys/fs/cgroup/$SANDBOX
[[ ! -d /sys/fs/cgroup/memory ]] || CGROUP=/sys/fs/cgroup/memory/$SANDBOX
mkdir "$CGROUP"
trap 'stop KILL; rmdir "$CGROUP"' EXIT

start_partners() { :; }
before_start() { :; }

# Undoes every damage, and leaves an empty volume.
reset() {
  stop KILL
  FLAGS='' VARIABLES=''
  iptables -F
  rmdir "$CGROUP"
  mkdir "$CGROUP"
  cd /mnt || exit
  ! mountpoint -q data || umount --lazy data
  mount -t tmpfs -o size=4g,mode=755 tmpfs data
  cd data || exit
}

own_data() { chown -R "$OWNER:$OWNER" /mnt/data; }

start() {
  before_start
  : >/mnt/log
  "run_$ROLE" &>>/mnt/log &
  PID=$!
}

launch() {
  echo 0 >"$CGROUP/cgroup.procs"
  # shellcheck disable=SC2086 # one word per flag and variable
  exec setpriv --reuid "$OWNER" --regid "$OWNER" --clear-groups env HOME=/mnt/data $VARIABLES "$@" $FLAGS
}

# Starts a process that ends with the program.
start_helper() {
  "$@" &>/mnt/partners/helper.log &
  HELPER+=" $!"
}

# Sends this signal, and kills what is left after a grace period.
stop() {
  local pid
  for pid in $HELPER $PID; do
    kill "-$1" "$pid" || continue
    timeout 30 tail --sleep-interval 0.1 --pid "$pid" -f /dev/null || kill -KILL "$pid"
    wait "$pid" || true
  done 2>/dev/null
  PID='' HELPER=''
}

print_exit_code() {
  [[ -d /proc/$PID ]] || { wait "$PID" 2>/dev/null && echo 0; } || echo $?
}

# A panic of Rust names the folder in which this machine has the sources.
print_log() { tail -n "$1" /mnt/log | sed -E 's|/[[:alnum:]/._-]*/registry/src/[^/]*/|/src/|g'; }

count_oom_kills() { grep -hs '^oom_kill ' "$CGROUP"/memory.{events,oom_control} | cut -d ' ' -f 2; }

retry() {
  local end=$((SECONDS + 240))
  until "$@" &>/dev/null; do
    ((SECONDS < end)) || { tail /mnt/partners/*.log; return 1; }
    sleep 1
  done
}

get() { curl --silent --fail --max-time 2 "http://127.0.0.1:$1" "${@:2}"; }
call() { get "$1" --json '{"jsonrpc": "2.0", "id": 1, "method": "'"$2"'", "params": []}'; }
