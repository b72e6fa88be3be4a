# shellcheck shell=bash
# For scripts/test: runs a command with the PostgreSQL and the SQLite of another installation, such as a conda environment.

# Looks in NEWER_DATABASES, the active conda environment and /usr/local. Returns 77 if it finds neither database.
with_newer_databases() {
    local prefix sqlite postgres
    for prefix in "${NEWER_DATABASES-}" "${CONDA_PREFIX-}" /usr/local; do
        [[ -n $prefix ]] || continue
        if [[ -z ${postgres-} && -x $prefix/bin/postgres ]]; then postgres=$prefix/bin; fi
        if [[ -z ${sqlite-} && -e $prefix/lib/libsqlite3.so.0 ]]; then sqlite=$prefix/lib/libsqlite3.so.0; fi
    done
    if [[ -z ${postgres-}${sqlite-} ]]; then
        echo 'Not run: set NEWER_DATABASES to a folder with bin/postgres or lib/libsqlite3.so.0.'
        return 77
    fi
    echo "PostgreSQL: ${postgres-that of the system}. SQLite: ${sqlite-that of the system}."
    local links status=0
    links=$(mktemp -d)
    chmod 755 "$links"
    # Only these programs and this library, because the folder's other tools and libraries would replace the system's.
    if [[ -n ${postgres-} ]]; then ln -s "$postgres"/{postgres,initdb,psql,createdb} "$postgres"/pg_* "$links"; fi
    # Preloaded from its own folder, where it finds the libraries that it needs. Those may need a newer C++ library, too.
    if [[ -n ${sqlite-} && -e ${sqlite%/*}/libstdc++.so.6 ]]; then sqlite+=:${sqlite%/*}/libstdc++.so.6; fi
    PATH=$links:$PATH LD_PRELOAD=${sqlite-} "$@" || status=$?
    rm -rf "$links"
    return "$status"
}
