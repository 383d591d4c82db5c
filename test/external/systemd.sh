#!/bin/sh
# Boots a systemd of its own in $1, with the user manager of root, and prints "up". The root directory is an overlay, so that nothing of this
# machine changes. $2 is a directory that both share. All of it ends with this process.
set -eu
group=/sys/fs/cgroup/systemd/quorate-$$
mkdir "$group"
echo $$ >"$group/cgroup.procs"
exec unshare --mount --pid --fork --kill-child --cgroup --uts --ipc --propagation private sh -euc '
  mount -t tmpfs tmpfs "$0"
  cd "$0"
  mkdir upper work root
  mount -t overlay overlay -o lowerdir=/,upperdir=upper,workdir=work root
  cd root
  mount -t proc proc proc
  mount --rbind /dev dev
  mount -t sysfs -o ro sysfs sys
  mount -t tmpfs tmpfs sys/fs/cgroup
  mkdir sys/fs/cgroup/systemd
  mount -t cgroup -o none,name=systemd cgroup sys/fs/cgroup/systemd
  mount -t tmpfs tmpfs run
  mount --bind "$1" ".$1"
  # Its start empties /tmp, where this checkout may lie.
  mount --bind "$2" ".$2"
  hostname quorate-test
  : >etc/machine-id
  mkdir -p var/lib/systemd/linger
  : >var/lib/systemd/linger/root
  cat >etc/systemd/system/quorate-test.target <<END
[Unit]
Requires=dbus.service systemd-logind.service
After=dbus.service systemd-logind.service
END
  mkdir -p mnt
  pivot_root . mnt
  export container=quorate
  exec chroot . /lib/systemd/systemd --system --unit=quorate-test.target --log-target=null </dev/null >/dev/null 2>&1
' "$1" "$2" "$(cd "$(dirname "$0")/../.." && pwd)"
