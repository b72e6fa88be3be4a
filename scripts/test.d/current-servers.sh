# shellcheck shell=bash disable=SC2154 # the variables are those of scripts/test and phases.sh
# For scripts/test: runs a command with servers that are newer than the system's. Each phase has a shell of its own, so the
# variables that are set here do not reach the next phase.

# install_current PACKAGE: installs it from conda-forge, and sets `prefix` to its folder. In a shared folder, one package
# could hold another back at an older version.
install_current() {
    local installer
    prefix=$servers/$1
    [[ ! -d $prefix ]] || return 0
    if ! installer=$(command -v micromamba || command -v conda); then
        echo "Not run: install micromamba or conda, which this phase needs to get $1."
        # A run that asks for this part by name must not pass without it.
        [[ -z $parts ]] || return 1
        return 77
    fi
    if ! CONDA_PKGS_DIRS=$servers/packages "$installer" create -qy -p "$prefix" --override-channels -c conda-forge "$1"; then
        rm -rf "$prefix"
        return 1
    fi
}

# Creates an empty folder `links` at the front of the PATH. A whole installation there would replace the system's other tools.
prepend_links() {
    links=$(mktemp -d "$servers/links.XXXXXX") && chmod 755 "$links" && PATH=$links:$PATH
}

# with_current_server redis|valkey COMMAND...
with_current_server() {
    install_current "$1-server" && prepend_links || return
    ln -s "$prefix/bin/$1-server" "$links/redis-server"
    "$links/redis-server" --version >>"$logs/versions" && "${@:2}"
}

# with_current_databases COMMAND...: NEWER_DATABASES may name an installation of your own.
with_current_databases() {
    prefix=${NEWER_DATABASES-}
    [[ -n ${NEWER_DATABASES-} ]] || install_current postgresql || return
    local postgres=$prefix/bin
    [[ -n ${NEWER_DATABASES-} ]] || install_current libsqlite || return
    local sqlite=$prefix/lib/libsqlite3.so.0
    [[ -x $postgres/postgres || -e $sqlite ]] || die "$prefix has neither bin/postgres nor lib/libsqlite3.so.0."
    if [[ -x $postgres/postgres ]]; then
        prepend_links || return
        ln -s "$postgres"/{postgres,initdb,psql,createdb} "$postgres"/pg_* "$links"
        "$links/postgres" --version >>"$logs/versions" || return
    fi
    if [[ -e $sqlite ]]; then
        # SQLite is loaded from its own folder, where it finds its libraries. Those may need a newer C++ library, too.
        export LD_PRELOAD=$sqlite
        readlink -f "$sqlite" >>"$logs/versions"
        [[ ! -e $prefix/lib/libstdc++.so.6 ]] || LD_PRELOAD+=:$prefix/lib/libstdc++.so.6
    fi
    "$@"
}
