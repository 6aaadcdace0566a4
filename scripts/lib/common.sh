# Sourced by the scripts: where the tree is, how they speak, and how a build folder is made. POSIX sh.

root=$(CDPATH='' cd -- "$(dirname -- "$0")/.." && pwd)

# ccache goes by the compiler's list of headers; else it preprocesses each new file first, which costs a quarter more.
export CCACHE_DEPEND=1
# scripts/package then reuses the objects of build/, which differ only by the directory in their debug information.
export CCACHE_NOHASHDIR=1

say() {
    printf '%s\n' "$*"
}

die() {
    printf '%s: %s\n' "scripts/$(basename -- "$0")" "$*" >&2
    exit 1
}

# Prints the comment block at the head of the calling script: its help.
help() {
    sed -n '2,/^[^#]/{/^#/!d;s/^# \{0,1\}//;p;}' "$0"
}

# use_clang: the builds that follow use Debian's clang, which is installed if it is missing.
use_clang() {
    "$root/scripts/setup" clang
    export CC='ccache clang-22'
}

# Kith is C23. Debian 12's GCC is too old for that, so its clang builds Kith unless cc is GCC 16 or later.
choose_compiler() {
    [ -n "${CC-}" ] || [ "$(printf '__GNUC__\n' | cc -E -P - 2>/dev/null)" -ge 16 ] 2>/dev/null || use_clang
}

# configure DIR MESON-OPTION...: makes the build folder, or makes it again when files came or went (meson looks at
# the files that it has seen, and passes over folders that did not exist then). Says nothing when all is well.
configure() {
    configure_dir=$root/$1
    shift
    configure_list=$configure_dir/.kith-files
    mkdir -p "$configure_dir"
    choose_compiler
    # meson keeps the compiler and the language standard of its first run.
    configure_compiler=$(${CC:-cc} --version | head -n 1)
    if [ "$(cat "$configure_dir/.kith-compiler" 2>/dev/null)" != "$configure_compiler" ]; then
        rm -f "$configure_dir/build.ninja"
        printf '%s\n' "$configure_compiler" >"$configure_dir/.kith-compiler"
    fi
    (cd "$root" && find meson.build meson_options.txt src test proto \( -name '*.[ch]' -o -name 'meson*' -o -name '*.toml' \) 2>/dev/null |
        LC_ALL=C sort; printf '%s\n' "$@") >"$configure_list.new"
    if [ ! -f "$configure_dir/build.ninja" ]; then
        rm -rf "$configure_dir/meson-private" # after an interrupted run, meson would call the directory configured
        run_quietly "$configure_dir.log" meson setup -Dwerror=true "$configure_dir" "$root" "$@"
    elif ! cmp -s "$configure_list" "$configure_list.new"; then
        run_quietly "$configure_dir.log" meson setup --reconfigure "$configure_dir" "$root" "$@"
    fi
    mv "$configure_list.new" "$configure_list"
}

# build_release COMMIT DIRECTORY: the programs of a release, in DIRECTORY/build.
build_release() (
    # The C17 releases lack the flag that makes a newer GCC clear a whole union, so Debian's GCC builds them.
    if git -C "$root" grep -q c_std=c17 "$1" -- meson.build; then
        export CC='ccache /usr/bin/gcc'
    fi
    if [ ! -e "$2" ]; then
        git -C "$root" worktree add -q -f --detach "$2" "$1"
    fi
    if [ -d "$2/src/cmd/kith-selftest" ]; then
        "$2/scripts/build" installed
    elif [ -d "$2/src/cmd/kith-backup" ]; then
        "$2/scripts/build" kithd kith kith-run kith-image kith-init kith-backup kith-profile kith-bus kith-earn
    elif [ -e "$2/src/cmd/kith_image.c" ]; then
        "$2/scripts/build" kithd kith kith-run kith-image kith-init
    else
        "$2/scripts/build" kithd kith kith-run
    fi
)

# The first release, which benchmarks compare with, in build/released/build.
build_released() {
    build_release "$(sed -n '1s/ .*//p' "$root/test/compat/released")" "$root/build/released"
}

# run_quietly LOG COMMAND...: shows the log only when the command fails.
run_quietly() {
    run_log=$1
    shift
    if ! "$@" >"$run_log" 2>&1; then
        tail -n 40 "$run_log" >&2
        die "this failed: $*"
    fi
    rm -f "$run_log"
}

# use_newer_nats: tests of the message bus take the server that the manual asks for, unless $KITH_NATS names another one.
use_newer_nats() {
    [ -z "${KITH_NATS-}" ] || return 0
    export KITH_NATS="$root/build/nats-server-newer/nats-server"
    [ -x "$KITH_NATS" ] || "$root/deploy/debian/get-nats-server" "$(dirname -- "$KITH_NATS")" >&2
}
