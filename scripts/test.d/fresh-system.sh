#!/usr/bin/env bash
# fresh-system.sh scripts|swiftpm [FILE]: runs the README's two scripts, or its commands for SwiftPM, as a newcomer, in a clone
# of HEAD on a minimal Debian unstable.
# Appends the version of its Swift to FILE. It needs debootstrap, and root or a sudo that asks for no password.
# shellcheck source=../lib.sh
source "$(dirname -- "${BASH_SOURCE[0]}")/../lib.sh"
PATH+=:/usr/sbin:/sbin

# readme_commands scripts|swiftpm
readme_commands() {
    if [[ $1 == scripts ]]; then
        # The README also names the benchmark, which alone would take most of this part's time.
        grep -E '^\./scripts/(demo|test)( |$)' "$ROOT/README.md"
        return
    fi
    # Keep the servers that apt installs away from the ports of this machine.
    printf '%s\n' "printf '#!/bin/sh\nexit 101\n' | sudo install /dev/stdin /usr/sbin/policy-rc.d"
    sed -n '/^mkdir -p .build-libraries/,/^export/p' "$ROOT/CONTRIBUTING.md"
    sed -n '/^sudo apt-get install /,/^swift test$/p' "$ROOT/README.md" | sed 's/apt-get/& --yes/' | grep .
}

# Saves what the new system takes over from this user and this machine.
save_settings() {
    local key value variable
    git -C "$ROOT" bundle create --quiet "$work/project.bundle" HEAD
    # Only the settings for downloads, because the others may name programs that the new system lacks.
    apt-config dump | sed -nE '/^Acquire::(https?::|Check-|Force|Retries)/Ip' >"$work/apt.conf"
    # shellcheck disable=SC2016 # expanded by apt-get
    apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | awk '/^https?:/ && !count++' >"$work/mirror"
    : >"$work/repositories"
    while IFS=$'\n' read -r -d '' key value; do
        git config --file "$work/gitconfig" --add "$key" "$value"
        if [[ $key =~ ^url\.(file://)?(/.*)\.insteadof$ ]]; then echo "${BASH_REMATCH[2]}" >>"$work/repositories"; fi
    done < <(git -C / config --null --get-regexp '^url\..*\.insteadof$|^http\..*proxy$')
    # Those local repositories belong to another user.
    git config --file "$work/gitconfig" safe.directory '*'
    for variable in http_proxy https_proxy no_proxy HTTPS_PROXY; do
        if [[ -n ${!variable-} ]]; then echo "$variable=${!variable}"; fi
    done >"$work/environment"
}

# inside USER COMMAND...: runs a command in the new system, without this shell's variables.
inside() {
    env -i "${environment[@]}" PATH=/usr/bin:/usr/sbin LANG=C.UTF-8 chroot --userspec="$1" "$system" "${@:2}"
}

install_base() {
    local mirror proxy=''
    mirror=$(<"$work/mirror")
    eval "$(apt-config shell proxy Acquire::http::Proxy)"
    mkdir "$system"
    # sudo and /dev must work even if the temporary folder is mounted with nosuid or nodev.
    mount --bind "$system" "$system"
    mount -o remount,bind,suid,dev,exec "$system"
    env "${environment[@]}" ${proxy:+"http_proxy=$proxy"} debootstrap --variant=minbase unstable "$system" ${mirror:+"$mirror"}
    # In a container, debootstrap may leave a symbolic link here.
    [[ ! -L $system/proc ]] || rm "$system/proc"
    mount --mkdir -t proc proc "$system/proc"
    mount -t sysfs -o ro sysfs "$system/sys"
    mount -t devpts -o ptmxmode=666 devpts "$system/dev/pts"
    mount -t tmpfs tmpfs "$system/dev/shm"
}

apply_settings() {
    local folder
    install -m 644 /etc/hosts "$work/gitconfig" "$system/etc"
    install -m 644 "$work/apt.conf" "$system/etc/apt/apt.conf.d/99host"
    # The package ca-certificates adds this machine's authorities to its own.
    install -D -m 644 /etc/ssl/certs/ca-certificates.crt "$system/usr/local/share/ca-certificates/host.crt"
    install -D -m 644 /etc/ssl/certs/ca-certificates.crt "$system/etc/ssl/certs/ca-certificates.crt"
    while IFS= read -r folder; do
        if [[ -d $folder ]]; then mount --mkdir --bind -o ro "$folder" "$system$folder"; fi
    done < <(sort -u "$work/repositories")
}

install_swift() {
    inside root apt-get -qq update
    inside root env DEBIAN_FRONTEND=noninteractive apt-get -qq install --no-install-recommends swiftlang swiftlang-dev g++ git sudo
    inside root swift --version 2>&1 | sed -n 's/.*Swift version/Debian unstable has Swift/p' | tee -a "$versions"
}

add_newcomer() {
    inside root useradd --create-home newcomer
    printf '%s\n' 'newcomer ALL=NOPASSWD: ALL' 'Defaults env_keep += "*_proxy"' >"$system/etc/sudoers.d/newcomer"
    install -m 644 "$work"/{project.bundle,commands} "$system/opt"
}

run_readme_commands() {
    ulimit -n 1024
    # shellcheck disable=SC2016 # expanded by the shell that runs it
    inside newcomer env HOME=/home/newcomer USER=newcomer PATH=/usr/bin bash -ec '
        git -c advice.detachedHead=false clone --quiet /opt/project.bundle "$HOME/my projects/swift-redis-locks"
        cd "$HOME/my projects/swift-redis-locks"
        source /opt/commands'
}

in_namespaces() {
    system=$work/system
    mapfile -t environment <"$work/environment"
    umask 022
    install_base
    apply_settings
    install_swift
    add_newcomer
    run_readme_commands
}

remove_system() {
    local job
    # unshare ignores the other signals.
    for job in $(jobs -rp); do kill -s KILL "$job" || true; done
    wait
    # In its own session, the removal goes on even if scripts/test kills this script.
    setsid --wait rm -rf --one-file-system "$work"
}

# This stage also cleans up, because a second sudo might ask for the password again.
as_root() {
    trap 'uninterrupted remove_system' EXIT
    trap 'exit 1' INT TERM HUP
    (exec_interruptible "${unshare[@]}" "$self" in_namespaces "$work" "$versions") &
    wait "$!"
}

as_caller() {
    local sudo=(env)
    [[ $(id -u) -eq 0 ]] || sudo=(sudo -n)
    if ! command -v debootstrap >/dev/null || ! git -C "$ROOT" cat-file -e HEAD || ! "${sudo[@]}" "${unshare[@]}" true; then
        say 'Not run: a fresh system needs a git clone, debootstrap, and the right to mount, as root or by sudo without a password.'
        exit 77
    fi
    # /tmp may be in memory, and the system takes several gigabytes.
    work=$(mktemp -d /var/tmp/redis-locks-system.XXXXXX)
    trap 'uninterrupted rm -rf "$work"' EXIT
    save_settings
    readme_commands "$1" >"$work/commands"
    : >>"$2"
    exec "${sudo[@]}" "$self" as_root "$work" "$2"
}

self=$ROOT/scripts/test.d/fresh-system.sh
# All mounts and processes of the new system end with these namespaces.
unshare=(unshare --mount --pid --fork --mount-proc --kill-child)
case ${1-} in
    as_root | in_namespaces)
        work=$2
        versions=$3
        "$1"
        ;;
    scripts | swiftpm) as_caller "$1" "${2:-/dev/null}" ;;
    *) die 'Give scripts or swiftpm as the first argument.' ;;
esac
