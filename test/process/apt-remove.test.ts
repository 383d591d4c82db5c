// What `apt remove` does before it deletes the program, in a /usr/bin of its own.

import { spawnSync } from "node:child_process"

import { expect, test } from "vitest"

import { BEFORE_REMOVAL } from "../../scripts/executable/debian.ts"

const SCRIPT = `set -e
mount -t tmpfs tmpfs /mnt
mkdir /mnt/upper /mnt/work
mount -t overlay overlay -o lowerdir=/usr/bin,upperdir=/mnt/upper,workdir=/mnt/work /usr/bin
mount -t proc proc /proc
cp /bin/sleep /usr/bin/quorate
/usr/bin/quorate 1000 & ours=$!
/bin/sleep 1000 & other=$!
runs() { [ "$(readlink /proc/$ours/exe)" = /usr/bin/quorate ]; }
until runs; do sleep 0.01; done
for reason in upgrade remove remove; do
  sh -c "$0" prerm $reason
  runs && echo "$reason: runs" || echo "$reason: ended"
done
kill $other && echo "others run"`

const mayMount =
  spawnSync("unshare", ["--mount", "--pid", "--fork", "start-stop-daemon", "--version"]).status ===
  0

test.runIf(mayMount)("`apt remove` ends what runs, and an update does not", () => {
  const own = ["--mount", "--pid", "--fork", "--kill-child", "sh", "-c"]
  const options = { encoding: "utf8", timeout: 120_000, killSignal: "SIGKILL" } as const
  const { stdout } = spawnSync("unshare", [...own, SCRIPT, BEFORE_REMOVAL], options)

  expect(stdout).toBe("upgrade: runs\nremove: ended\nremove: ended\nothers run\n")
})
