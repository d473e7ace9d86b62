# shellcheck shell=sh
# Runs the node with the key while /shared/may-MEMBER exists: sh wait.sh NODE ARGUMENTS. While the node may run, there is
# also /shared/runs-MEMBER: if it is absent after the first file was deleted, the node does not run, and will not start.
set -eu
may=/shared/may-$MEMBER runs=/shared/runs-$MEMBER
trap 'exit 0' TERM
while :; do
  : >"$runs"
  if [ -e "$may" ]; then
    read -r epoch <"$may"
    MAINSTAY_EPOCH=$epoch MAINSTAY_FLOOR=0 sh /script/sign.sh "$@" &
    child=$!
    while [ -e "$may" ] && kill -0 "$child" 2>/dev/null; do sleep 0.2; done
    kill -TERM "$child" 2>/dev/null || :
    wait "$child" || :
  fi
  rm -f "$runs"
  sleep 0.2
done
