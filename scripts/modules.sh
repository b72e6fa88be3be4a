# shellcheck shell=bash disable=SC2154 # the variables are those of lib.sh
# Helpers for scripts that read the root package's modules. Source this file after lib.sh. The helpers reuse the shared
# debug build.

# Brings the modules up to date, and sets module_options to what a compiler needs to import them.
find_modules() {
    local binaries=$ROOT/$debug_folder/debug map
    # scripts/test has built the modules before it sets this variable.
    [[ -n ${REDIS_LOCKS_PROGRAMS-} ]] || swift_build "${debug_root[@]}" >&2
    module_options=(-I "$binaries/Modules")
    for map in "$ROOT"/Sources/*/module.modulemap "$ROOT/$debug_folder"/checkouts/*/Sources/*/{,include/}module.modulemap \
        "$binaries"/*.build/module.modulemap; do
        # The tests of both packages make a module of the same folder, and the compiler refuses to see both.
        [[ $map != *TestDefaults.build/* ]] || continue
        if [[ -f $map ]]; then module_options+=(-Xcc "-fmodule-map-file=$map"); fi
    done
}

# symbol_graph MODULE FOLDER: writes the module's public symbols to FOLDER. `swift package dump-symbol-graph` would
# process every test target too.
symbol_graph() {
    local target sdk=()
    target=$(swift -print-target-info | sed -n 's/^    "triple": "\(.*\)",$/\1/p')
    if [[ $(uname) == Darwin ]]; then sdk=(-sdk "$(xcrun --show-sdk-path)"); fi
    mkdir -p "$2"
    swift symbolgraph-extract -module-name "$1" -target "$target" ${sdk[@]+"${sdk[@]}"} -minimum-access-level public \
        -module-cache-path "$ROOT/$debug_folder/debug/ModuleCache" "${module_options[@]}" -output-dir "$2"
}
