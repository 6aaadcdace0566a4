# shellcheck shell=sh
# Sourced by scripts/package: builds for another architecture against libraries that are unpacked, not installed.

# make_sysroot DIR ARCH: Debian 12's libraries and headers. DIR/DEBIAN says which package has each symbol, for dpkg-shlibdeps.
make_sysroot() {
    # shellcheck disable=SC2154 # common.sh sets it
    wanted=$(sed -n '/^\[build\]/,/^$/{/-dev$/p;}' "$root/scripts/packages.txt" | paste -sd,),libgcc-12-dev
    [ "$(cat "$1/wanted" 2>/dev/null)" != "$wanted" ] || return 0
    rm -rf "$1"
    "$root/scripts/lib/download-debs" "$1/debs" bookworm "$2" /dev/null "$wanted" || die "cannot download the libraries for $2"
    mkdir -p "$1/DEBIAN"
    for deb in "$1"/debs/*.deb; do
        dpkg-deb --extract "$deb" "$1"
        for list in shlibs symbols; do
            dpkg-deb --info "$deb" "$list" >>"$1/DEBIAN/$list" 2>/dev/null || true
        done
    done
    rm -rf "$1/debs"
    # An absolute link would lead to this machine's files.
    find "$1" -type l -lname '/*' -exec sh -c 'for link do ln -sfn "$0$(readlink "$link")" "$link"; done' "$1" {} +
    printf '%s\n' "$wanted" >"$1/wanted"
}

# cross_file SYSROOT TRIPLET: prints meson's description of the target. qemu runs the programs that print the manual pages.
cross_file() {
    cat <<TEXT
[binaries]
c = ['ccache', 'clang-22', '--target=$2', '--sysroot=$1']
ar = '$2-ar'
strip = '$2-strip'
pkgconfig = 'pkg-config'
exe_wrapper = ['qemu-${2%%-*}-static', '-L', '$1']

[properties]
sys_root = '$1'
pkg_config_libdir = ['$1/usr/lib/$2/pkgconfig', '$1/usr/lib/pkgconfig', '$1/usr/share/pkgconfig']

[built-in options]
c_link_args = ['-Wl,-rpath-link,$1/lib/$2:$1/usr/lib/$2']

[host_machine]
system = 'linux'
cpu_family = '${2%%-*}'
cpu = '${2%%-*}'
endian = 'little'
TEXT
}
