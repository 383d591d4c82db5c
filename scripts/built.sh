# Read by sh with `root`, a checkout: true if `dist/checkout` holds its programs and nothing they are made of has changed since.
# A copy elsewhere does not count: copying makes its times new. The lock file is compared, since each `npm install` rewrites it.
# Where `find` knows less, its complaint counts as a change.
read -r of 2>/dev/null <"$root/dist/checkout/made-of" && [ "$of" = "$root" ] &&
  cmp -s "$root/package-lock.json" "$root/dist/checkout/package-lock.json" &&
  [ -z "$(find "$root/src" "$root"/packages/*/src "$root/cluster" "$root/scripts" "$root/test/programs" -cnewer "$root/dist/checkout/made-of" -print -quit 2>&1)" ]
