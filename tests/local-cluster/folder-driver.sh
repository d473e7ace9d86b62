#!/bin/sh
# The FlexVolume driver mainstay.test/folder mounts the folder of its option `path`. Unlike a hostPath, such a volume is
# the same on every Kubernetes node.
set -eu
case $1 in
  init) ;;
  mount)
    path=${3#*\"path\":\"}
    mkdir -p "$2"
    mount --bind "${path%%\"*}" "$2"
    ;;
  unmount) ! mountpoint -q "$2" || umount "$2" ;;
  *) echo '{"status": "Not supported"}' && exit 1 ;;
esac
echo '{"status": "Success", "capabilities": {"attach": false, "requiresFSResize": false}}'
