#!/bin/bash
# The entrypoint of the images of postgres_images.py. It behaves as the manual of Docker's official image describes.
set -Eeo pipefail

fail() {
    echo "Error: $*" >&2
    exit 1
}

# read_variable NAME DEFAULT: NAME_FILE names a file with the value.
read_variable() {
    local file=$1_FILE value=${!1}
    [ -z "$value" ] || [ -z "${!file}" ] || fail "both $1 and $file are set"
    [ -z "${!file}" ] || value=$(<"${!file}")
    export "$1=${value:-$2}"
    unset "$file"
}

# own_directory PATH MODE
own_directory() {
    mkdir -p "$1"
    chmod "$2" "$1" || :
    [ "$(id -u)" != 0 ] || find "$1" ! -user postgres -exec chown postgres '{}' +
}

# Since version 18, an empty PGDATA in its default place must not hide the data of another version.
refuse_old_data() {
    [ "$PGDATA" = "/var/lib/postgresql/$PG_MAJOR/docker" ] || return 0
    for place in /var/lib/postgresql /var/lib/postgresql/data /var/lib/postgresql/*/docker; do
        [ ! -s "$place/PG_VERSION" ] || fail "there appears to be PostgreSQL data in $place"
    done
    ! grep -q ' /var/lib/postgresql/data ' /proc/self/mountinfo || fail "/var/lib/postgresql/data is an unused mount"
}

run_sql() {
    PGHOST='' psql -v ON_ERROR_STOP=1 --no-psqlrc --no-password --username "$POSTGRES_USER" --dbname "$POSTGRES_DB" "$@"
}

run_init_file() {
    # shellcheck disable=SC1090 # the user's script
    case $1 in
    *.sh) if [ -x "$1" ]; then "$1"; else . "$1"; fi ;;
    *.sql) run_sql -f "$1" ;;
    *.sql.gz) gunzip -c "$1" | run_sql ;;
    esac
}

# initialize OPTION...: those of the server.
initialize() {
    [ -n "$POSTGRES_PASSWORD" ] || [ "$POSTGRES_HOST_AUTH_METHOD" = trust ] ||
        fail "Database is uninitialized and superuser password is not specified."
    local initdb=(initdb --username "$POSTGRES_USER" ${POSTGRES_INITDB_WALDIR:+--waldir "$POSTGRES_INITDB_WALDIR"})
    eval "${initdb[*]@Q} --pwfile <(echo \"\$POSTGRES_PASSWORD\") $POSTGRES_INITDB_ARGS"
    printf '\nhost all all all %s\n' "${POSTGRES_HOST_AUTH_METHOD:-$(postgres -C password_encryption "$@")}" >>"$PGDATA/pg_hba.conf"
    local -x PGPASSWORD=${PGPASSWORD:-$POSTGRES_PASSWORD}
    PGUSER=$POSTGRES_USER pg_ctl --wait --options "${*@Q} -c listen_addresses='' -p ${PGPORT:-5432}" start
    [ "$POSTGRES_DB" = postgres ] || run_sql --dbname postgres --set name="$POSTGRES_DB" <<<'CREATE DATABASE :"name"'
    for file in /docker-entrypoint-initdb.d/*; do
        run_init_file "$file"
    done
    pg_ctl --wait --mode fast stop
}

[[ $1 != -* ]] || set -- postgres "$@"
if [ "$1" = postgres ] && [[ ! $2 =~ ^(--help|--version|-V|--describe-config)$ ]]; then
    read_variable POSTGRES_PASSWORD
    read_variable POSTGRES_USER postgres
    read_variable POSTGRES_DB "$POSTGRES_USER"
    read_variable POSTGRES_INITDB_ARGS
    own_directory "$PGDATA" 00700
    own_directory /var/run/postgresql/ 03775
    [ -z "$POSTGRES_INITDB_WALDIR" ] || own_directory "$POSTGRES_INITDB_WALDIR" 700
    [ "$(id -u)" != 0 ] || exec gosu postgres "$0" "$@"
    if [ ! -s "$PGDATA/PG_VERSION" ]; then
        refuse_old_data
        initialize "${@:2}"
    fi
fi
exec "$@"
