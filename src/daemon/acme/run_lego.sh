# shellcheck shell=sh disable=SC2154
# Runs lego in the current directory, and writes the exit status to the file `status`. See lego.h.
#
# The arguments are lego's command line without the DNS provider and the command. lego.c sets these variables:
#   KITH_DNS_PROVIDER  empty for the HTTP challenge
#   KITH_TEST_NAME     set, and possibly empty, if the provider is only tested

unsupported=3 # as in lego.c and lexicon_hook.py

run_logged() {
    { "$@" 2>&1; echo $? >lego-status; } | tee log
    return "$(cat lego-status)"
}

# The data directory may be mounted noexec, and this user cannot open it by an absolute path. So lego runs
# `/bin/sh present NAME VALUE`, and Python reads the hook from its standard input.
run_with_lexicon() {
    if [ ! -x /usr/bin/python3 ]; then
        echo "this lego lacks the provider $KITH_DNS_PROVIDER: run \`apt install python3-requests\`, and try again" >error
        return $unsupported
    fi
    for action in present cleanup check verify; do
        echo "exec /usr/bin/python3 -I - $action \"\$@\" <lexicon_hook.py" >$action
    done
    if [ "${KITH_TEST_NAME+set}" ]; then
        /bin/sh verify "$KITH_TEST_NAME"
        return
    fi
    timing=$(/bin/sh check) || return
    EXEC_PATH=/bin/sh EXEC_MODE='' EXEC_PROPAGATION_TIMEOUT=${timing% *} EXEC_POLLING_INTERVAL=${timing#* } \
        "$@" --dns exec run
}

main() {
    if [ -z "$KITH_DNS_PROVIDER" ]; then
        "$@" run
        return
    fi
    if [ "${KITH_TEST_NAME+set}" ] && [ "$KITH_DNS_PROVIDER" = hetzner ] &&
        ! "$@" dnshelp -c hetzner | grep -q HETZNER_API_TOKEN; then
        echo "this lego knows only Hetzner's former DNS API, which was shut down: install lego 4.27 or a later 4.x" >error
        return $unsupported
    fi
    # `lego dnshelp` also lists the providers that Debian leaves out. Only a run tells, before it places an order.
    run_logged "$@" --dns "$KITH_DNS_PROVIDER" run
    result=$?
    if grep -q 'unrecognized DNS provider' log; then
        run_with_lexicon "$@"
    elif [ "${KITH_TEST_NAME+set}" ] && grep -q 'Do you accept the TOS' log; then
        return 0 # lego asks this after it has set the provider up
    else
        return $result
    fi
}

main "$@" </dev/null
echo $? >status
