# shellcheck shell=bash
# The damages that the tables share. Each fails if its file is missing.

halve() { for file; do truncate --size $(($(stat --format %s "$file") / 2)) "$file"; done; }
empty() { ls "$@" >/dev/null || return; truncate --size 0 "$@"; }
# Keeps the length and the footer, as a bad sector does.
overwrite() { for file; do shred --exact --iterations 0 --zero --size $(($(stat --format %s "$file") / 2)) "$file"; done; }
edit_json() { jq "$2" "$1" >/mnt/tmp/edited; cat /mnt/tmp/edited >"$1"; }
# As from a backup of only this part.
restore_earlier() { rm -r "$1"; cp -a "/mnt/earlier-$ROLE/$1" "$1"; }

# The writer takes whatever the program frees, as the neighbour that has filled the disk would.
fill_disk() {
  mount -o "remount,size=$(($(df -k --output=used . | tail -n 1) + 1024))k" /mnt/data
  cat /dev/zero >filler || true
  start_helper sh -c 'while sleep 0.2; do cat /dev/zero >>filler; done'
}
make_read_only() { mount -o remount,ro /mnt/data; }
give_to_root() { chown -R 0:0 "$@"; }

limit_memory() {
  local file=$CGROUP/memory.max
  [[ -f $file ]] || file=$CGROUP/memory.limit_in_bytes
  echo "$1" >"$file"
}

take_port() {
  # shellcheck disable=SC2016 # variables of Perl
  start_helper perl -MIO::Socket::INET -e '$s = IO::Socket::INET->new(LocalPort => shift, Listen => 1, ReuseAddr => 1); sleep' "$1"
  retry sh -c "ss -Hltn sport = $1 | grep ."
}

# To the program, the partner at these ports has ended, or hangs.
refuse() { filter "$1" REJECT --reject-with tcp-reset; }
silence() { filter "$1" DROP; }
filter() { iptables -A OUTPUT -p tcp -m multiport --dports "$1" -m owner --uid-owner "$OWNER" -j "${@:2}"; }

kill_and_start() { stop KILL; start; }
