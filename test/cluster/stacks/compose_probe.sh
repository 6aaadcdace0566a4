#!/bin/sh
# The program of every image in compose_beside_docker.py. The name by which it is called selects what it does.

# Prints a line to the container's log, with the time since boot in hundredths of a second.
event() {
    echo "event $(tr -d . </proc/uptime | cut -d' ' -f1) $*" >>/proc/1/fd/1
}

data_mounts() {
    awk '$5 !~ "^/(proc|sys|dev)(/|$)" && $5 != "/" {print $5}' /proc/self/mountinfo | sort -u
}

serve() {
    event start
    trap 'event signal TERM; exit 0' TERM
    trap 'event signal QUIT; exit 0' QUIT
    trap 'exit 3' USR2
    if [ "${1-}" = migrate ]; then
        sleep 2
        event completed
        exit 0
    fi
    for directory in / $(data_mounts); do
        [ ! -d "$directory" ] || { echo start >>"$directory/by-$IMAGE"; } 2>/dev/null
    done
    for port in 3000 5000 5432 6379 7000 7001 7002 8000 8080 80; do
        LISTENS_ON=$port httpd -p "0.0.0.0:$port" -h /probe
    done
    while :; do
        sleep 1000 &
        wait
    done
}

# Fails the first $1 times.
passes_after() {
    echo >>/dev/shm/checks
    [ "$(wc -l </dev/shm/checks)" -gt "$1" ]
}

report_process() {
    tr '\n\0' '~\n' </proc/1/environ | sed 's/^/env /; s/=/\t/'
    printf 'arguments\t%s\n' "$(tr '\0' '|' </proc/1/cmdline)"
    printf 'directory\t%s\nhostname\t%s\n' "$(readlink /proc/1/cwd)" "$(hostname)"
    grep -E '^(Uid|Gid|Groups|Umask|CapInh|CapAmb|NoNewPrivs|Seccomp):' /proc/1/status | sed 's/://'
    setpriv -d | sed -n 's/^Capability bounding set: //p' | tr 'a-z,' 'A-Z\n' | sed 's/.*/capability &\tyes/'
    printf 'distinct capability sets\t%s\n' "$(awk '/^Cap(Eff|Bnd)/ {print $2}' /proc/1/status | uniq | wc -l)"
    sed -n 's/^Max \(.\{21\}\) /limit \1\t/p' /proc/1/limits
    for setting in net.ipv4.ip_forward net.ipv4.ip_unprivileged_port_start net.ipv4.ping_group_range; do
        printf 'sysctl %s\t%s\n' "$setting" "$(sysctl -n "$setting")"
    done
    printf 'makes a link\t%s\n' "$(tunctl -t probe >/dev/null 2>&1 || brctl addbr probe 2>/dev/null && echo yes || echo no)"
}

report_files() {
    for path in / /dev/shm $(data_mounts); do
        printf 'mount %s\t%s\n' "$path" "$(awk -v at="$path" '$5 == at {last = $6} END {print substr(last, 1, 2)}' /proc/self/mountinfo)"
    done
    for path in /dev/shm /run; do
        printf 'file system %s\t%s\n' "$path" "$(stat -fc %T "$path")"
    done
    printf 'size /dev/shm\t%s\n' "$(($(stat -fc '%b * %S' /dev/shm)))"
    find /dev -type c -o -type b | sed 's/.*/device &\tpresent/'
    # shellcheck disable=SC2046 # the paths have no spaces
    find /by-* /run /etc/app.conf $(data_mounts) 2>/dev/null | sort -u | while read -r path; do
        printf 'mode %s\t%s\n' "$path" "$(stat -c '%A %u:%g' "$path")"
        case $path in
        /etc/hosts | /etc/resolv.conf | /etc/hostname) ;; # what they do is compared by resolving names
        *) [ ! -f "$path" ] || printf 'file %s\t%s\n' "$path" "$(head -c 200 "$path" | tr -c ' -~' '~')" ;;
        esac
    done
}

case ${0##*/} in
serve) serve "$@" ;;
is-ready | ready)
    passes_after "$([ "${0##*/}" = ready ] && echo 5 || echo 2)" && event healthy "$@"
    ;;
has-quorum)
    wget -qO/dev/null "http://$(tr '\0' '\n' </proc/1/cmdline | tail -1)/cgi-bin/who" && event healthy
    ;;
probe) wget -qO/dev/null "$1cgi-bin/who" && event healthy "$@" ;;
*)
    printf 'Content-Type: text/plain\r\n\r\n'
    case ${0##*/} in
    who) echo "$(hostname):${LISTENS_ON-}" ;;
    call) timeout 10 wget -qO- "http://$QUERY_STRING/cgi-bin/who" 2>&1 ;;
    crash) (sleep 0.2 && kill -USR2 1) >/dev/null 2>&1 & ;;
    report) report_process && report_files ;;
    esac
    ;;
esac
