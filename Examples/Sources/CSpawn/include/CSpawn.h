#ifndef CSPAWN_H
#define CSPAWN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

/// Nanoseconds on a clock that goes on while the machine sleeps.
int64_t cspawn_now(void);

struct cspawn_watchdog;

/// Starts `argv[0]`, looked up in PATH, as a child of this process, as if this process had not been in between:
/// same process group, same descriptors, empty signal mask, default dispositions except for SIGHUP, SIGINT and SIGQUIT
/// where this process was itself started with them ignored (nohup, a shell's `&`).
///
/// `variables`, each `NAME=value`, are added to this process's environment in place of what had those names.
///
/// Once `cspawn_now()` is past `latest` it does not start it any more: the clock is read right before exec, so that a
/// machine that stood still in between does no harm.
///
/// If there is a `watchdog`, it watches the child. So does the tripwire, if it is open.
///
/// Returns 0 and sets `*pid`, or the errno of what failed (exec included; ETIMEDOUT for too late), and then there is no
/// child to wait for.
int cspawn_start(
    char *const _Nullable argv[_Nonnull],
    char *const _Nullable variables[_Nonnull],
    int64_t latest,
    const struct cspawn_watchdog *_Nullable watchdog,
    pid_t *_Nonnull pid
);

/// Ends this process by a signal, without a core dump: it is the command that may have left one. Returns when that signal
/// does not end it.
void cspawn_end_by(int signal);

/// From now on, a process that descends from this one and loses its parent gets this process as its parent, instead of
/// init: so that it can be found, and must be reaped. Does nothing but on Linux.
void cspawn_adopt_orphans(void);

/// Waits until any child has ended, and leaves it to be reaped. -1 when there is no child.
pid_t cspawn_ended_child(void);

struct cspawn_process {
    pid_t pid;
    pid_t parent;
    /// When it started, in ticks since the machine did. With the number this names it, also when that is used again.
    uint64_t started;
    /// Whether it only waits to be reaped.
    bool has_ended;
    bool ignores_hangup;
};

#ifdef __linux__
/// In a new namespace of processes, /proc may still show the numbers of another.
int cspawn_has_proc(void);

/// Returns 0 or an errno. See tripwire.c.
int cspawn_open_tripwire(void);
int cspawn_is_tripwire(int file);
/// Sets the process that the tripwire signals, or 0 for none. It is async-signal-safe.
void cspawn_aim_tripwire(pid_t target);
#endif

/// Whether /proc shows a process with that number.
int cspawn_read_process(pid_t pid, struct cspawn_process *_Nonnull process);

/// Every process that /proc shows: 0 of them where there is no /proc (macOS). The caller frees `*all`.
size_t cspawn_processes(struct cspawn_process *_Nullable *_Nonnull all);

/// kill(2) for that very process. Returns 0 or an errno: ESRCH when it has gone.
int cspawn_kill(pid_t pid, uint64_t started, int signal);

struct cspawn_watchdog {
    struct cspawn_process process;
    int pipe;
    uint64_t mark;
};

/// Forks a process that waits for the end of this one. It then terminates all processes that have its mark, and their
/// descendants, as after a lost lock. `grace` is in nanoseconds, and `arguments` are those of this process.
///
/// Returns 0 or an errno, which is ENOTSUP where a watchdog cannot work or is not needed. On Linux, it opens the
/// tripwire even then.
int cspawn_start_watchdog(
    int64_t grace, char *_Nullable *_Nonnull arguments, struct cspawn_watchdog *_Nonnull watchdog
);

/// Makes this process the watchdog's command. It is async-signal-safe.
void cspawn_join_watchdog(const struct cspawn_watchdog *_Nonnull watchdog);

/// Tells the watchdog by when, on the clock of `cspawn_now()`, it must send SIGKILL even if the grace is not over.
void cspawn_set_latest_kill(const struct cspawn_watchdog *_Nonnull watchdog, int64_t time);

#endif
