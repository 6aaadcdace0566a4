#!/bin/sh
# What scripts/soak package runs, as root: installs the packages on a copy of this system that is gone afterwards, hides the
# checkout, and uses what is there as a newcomer would: three hosts by three commands; a C and a C++ program that look a
# service up, by pkg-config and with Kith as a subproject.
set -eu
# shellcheck source=scripts/lib/common.sh
. "$(dirname -- "$0")/common.sh"
root=$(dirname -- "$root") # common.sh took scripts/ for the tree

[ "$(id -u)" = 0 ] || die "this needs root: it mounts a copy of the system"
if [ "${1-}" != inside ]; then
    tmp=$(mktemp -d)
    trap 'rm -rf "$tmp"' EXIT
    "$root/scripts/package" "$tmp/packages"
    git clone -q --bare "$root" "$tmp/kith.git"
    cp -r "$root/test/cluster/test_setup.py" "$root/scripts/lib" "$root/deploy/examples/lookup" "$tmp/"
    unshare -m "$0" inside "$tmp"
    exit
fi

tmp=$2
mkdir "$tmp/over"
mount -t tmpfs copy "$tmp/over"
mkdir "$tmp/over/changed" "$tmp/over/work" "$tmp/over/root"
mount -t overlay copy -o "lowerdir=/,upperdir=$tmp/over/changed,workdir=$tmp/over/work" "$tmp/over/root"
for folder in proc sys dev; do
    mount --rbind "/$folder" "$tmp/over/root/$folder"
done
mount -t tmpfs hidden "$tmp/over/root$root"
mkdir -p "$tmp/over/root/newcomer"
mount --bind "$tmp" "$tmp/over/root/newcomer"
exec chroot "$tmp/over/root" /bin/sh -eu <<'TEXT'
cd /newcomer
echo 'deb packages of this checkout:' packages/*.deb
DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends ./packages/*.deb python3 iproute2 nftables \
    util-linux pkg-config gcc g++ meson git man-db >install.log 2>&1 || { tail -20 install.log; exit 1; }
kith --version
man kith | grep -q 'kith apply\|apply FILE'

# Both kinds of programs, both ways.
cat >read_routes.c <<'C'
#include <kith/kith.h>
#include <stdio.h>
int main(void)
{
    struct kith_reader *k = kith_open("/nowhere");
    struct kith_endpoint e[4];
    int n = kith_lookup(k, "api", NULL, e, 4, NULL);
    printf("%s\n", kith_error_text(n));
    kith_close(k);
    return n == KITH_NO_FILE ? 0 : 1;
}
C
cp read_routes.c look.cc
gcc -Wall -Werror read_routes.c -o look-c $(pkg-config --cflags --libs kith) && ./look-c
g++ -Wall -Werror look.cc -o look-cc $(pkg-config --cflags --libs kith) && ./look-cc
apt-get remove -y -q libkith-dev >/dev/null
mkdir -p project/subprojects
cp read_routes.c look.cc project/
printf '[wrap-git]\nurl = file:///newcomer/kith.git\nrevision = HEAD\n[provide]\ndependency_names = kith\n' >project/subprojects/kith.wrap
cat >project/meson.build <<'M'
project('newcomer', 'c', 'cpp')
kith = dependency('kith', default_options: ['programs=false'])
test('c', executable('look-c', 'read_routes.c', dependencies: kith))
test('c++', executable('look-cc', 'look.cc', dependencies: kith))
M
meson setup project/build project >meson.log 2>&1 && meson test -C project/build >>meson.log 2>&1 || { tail -40 meson.log; exit 1; }
echo 'ok: C and C++ programs look services up, by pkg-config and with a subproject'

mkdir -p scripts test/cluster
mv lib scripts/ && mv test_setup.py test/cluster/
KITH_BUILD=/usr/bin python3 test/cluster/test_setup.py
TEXT
