#!/bin/sh
# postgres_upgrade.sh serve|load OLD NEW [OPTION...]: one of the two containers of postgres_upgrade.h.
#
# OLD and NEW are the data directories, and the options are those of the service's server. `serve` runs in the previous
# image: it prints the name of the superuser once the server is up, and stops that when its input ends. `load` reads the
# name. The first line of standard error is the cause of a failure. Images based on Alpine have only a POSIX shell.
role=$1 old=$2 new=$3
shift 3
shared=/.kith/upgrade
log=$shared/$role.log
old_port=5432 new_port=5433
export PGHOST=$shared PGOPTIONS='-c client_min_messages=error -c statement_timeout=0'

fail() {
    cause=$(grep -E -m 2 'ERROR:|FATAL:|PANIC:|error:|unrecognized|not found' "$log" | sed -E 's/^.*(ERROR|FATAL|PANIC|LOG): *//')
    printf '%s: %s\n' "$1" "$(printf %s "${cause:-$(tail -n 1 "$log")}" | tr '\n' ' ')" >&2
    exit 1
}

# run_postgres DIRECTORY OPTION...: the last options win. They keep everything but the dump from using the database.
run_postgres() {
    directory=$1
    shift
    exec postgres "$@" -D "$directory" -c data_directory="$directory" -c hba_file="$shared/$role.hba" \
        -c listen_addresses= -c unix_socket_directories=$shared -c ssl=off -c synchronous_standby_names= \
        -c autovacuum=off -c max_worker_processes=0 -c archive_command= -c shared_buffers=64MB -c lc_messages=C \
        -c logging_collector=off -c log_destination=stderr -c log_statement=none -c log_min_duration_statement=-1 \
        ${single_database:+"$single_database"}
}

# start_server PORT DIRECTORY OPTION...
start_server() {
    port=$1
    shift
    run_postgres "$@" -p "$port" </dev/null >"$log" 2>&1 &
    server=$!
    until pg_isready -q -p "$port" -U "$PGUSER" -d template1; do
        kill -0 $server 2>/dev/null || return 1
        sleep 0.2
    done
}

stop_server() {
    kill -INT "$server"
    wait "$server"
}

# find_superuser OPTION...: POSTGRES_USER may have changed since initdb.
find_superuser() {
    echo "COPY (SELECT rolname FROM pg_authid WHERE oid = 10) TO '$shared/superuser'" |
        single_database=template1 run_postgres "$old" --single "$@" >"$log" 2>&1 && [ -s $shared/superuser ]
}

serve() {
    # Its process number is from another container, and may be that of a process in this one.
    rm -f "$old/postmaster.pid"
    # The options are written for the new version.
    find_superuser "$@" || { set --; find_superuser; } || fail "the previous version cannot open them"
    PGUSER=$(cat $shared/superuser)
    start_server $old_port "$old" "$@" || fail "the previous version does not start"
    printf '%s\n' "$PGUSER"
    cat >/dev/null
    stop_server || fail "the previous version has crashed"
}

query_old() {
    psql -X -A -t -p $old_port -d template1 -c "$1" 2>"$log"
}

refuse_omissions() {
    omitted=$(query_old "SELECT 'the database ' || datname || ', which allows no connections' FROM pg_database
        WHERE NOT datallowconn AND datname <> 'template0'
        UNION ALL SELECT 'the steps that TimescaleDB needs for a restore' WHERE current_setting('shared_preload_libraries') ~ 'timescaledb'
        UNION ALL SELECT 'the prepared transaction ' || gid FROM pg_prepared_xacts LIMIT 1") || fail "cannot read them"
    [ -z "$omitted" ] || { echo "a dump would omit $omitted" >&2; exit 1; }
}

create_directory() {
    query_old "SELECT unnest(ARRAY['--encoding=' || pg_encoding_to_char(encoding), '--lc-collate=' || datcollate,
        '--lc-ctype=' || datctype, '--wal-segsize=' || pg_size_bytes(current_setting('wal_segment_size')) / 1048576]
        || CASE current_setting('data_checksums') WHEN 'on' THEN ARRAY['--data-checksums'] END)
        FROM pg_database WHERE datname = 'template0'" >$shared/settings || fail "cannot read them"
    set --
    while IFS= read -r setting; do
        set -- "$@" "$setting"
    done <$shared/settings
    initdb --no-sync --auth=reject --username="$PGUSER" "$@" "$new" >"$log" 2>&1 || fail initdb
    for file in "$old"/*.conf "$old"/conf.d "$old"/*.crt "$old"/*.crl "$old"/*.key "$old"/*.pem; do
        [ ! -e "$file" ] || cp -RPf "$file" "$new/" 2>"$log" || fail "cannot copy the configuration"
    done
}

# initdb has created the superuser. Its attributes and its password follow in the dump.
skip_superuser() {
    name=\"$(printf %s "$PGUSER" | sed 's/"/""/g')\"
    while IFS= read -r line && [ "$line" != "CREATE ROLE $name;" ]; do
        [ "$line" = "DROP ROLE IF EXISTS $name;" ] || printf '%s\n' "$line"
    done
    exec cat
}

# Only with --clean does the dump have the properties of the databases postgres and template1.
copy_contents() {
    { pg_dumpall -p $old_port --clean --if-exists --quote-all-identifiers && : >$shared/dumped; } | skip_superuser |
        psql -X -q -v ON_ERROR_STOP=1 -p $new_port -d postgres >/dev/null && [ -e $shared/dumped ]
}

load() {
    IFS= read -r PGUSER || exit 1
    export PGUSER
    refuse_omissions
    create_directory
    # kith-run syncs the directory once it is complete.
    start_server $new_port "$new" "$@" -c fsync=off -c full_page_writes=off -c archive_mode=off -c max_wal_size=1GB ||
        fail "the new version does not start"
    log=$shared/copy.log
    copy_contents 2>"$log" || fail "cannot copy them"
    vacuumdb -q -p $new_port --all --analyze-only >"$log" 2>&1 || fail "cannot analyze the copy"
    log=$shared/$role.log
    stop_server || fail "the new version has crashed"
}

echo 'local all all trust' >"$shared/$role.hba"
case $role in
serve) serve "$@" ;;
load) load "$@" ;;
esac
