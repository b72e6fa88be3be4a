import ArgumentParser
import RedislockKit

struct StatusCommand: Operation {
    static let configuration = CommandConfiguration(
        commandName: "status",
        abstract: "Says whether a lock is held, by whom and for how long, and the last fencing token. Takes no lock.",
        usage: "redislock status [options] --key <key>",
        discussion: """
            A table with a line for each node, and what the majority says. FENCE is the
            last token that the node knows for this lock, or for another one that shares
            its tokens: it may be greater than any holder's. One of several nodes that has
            restarted shows none until it grants a lock again. A node that does not vote
            yet (see --maximum-ttl) may have forgotten a lock: that it knows of none says
            nothing.

            Under the failover guard a second table has the lock's master, its term, its
            replicas, how many of them must confirm, and what is left of its pause.

            The holder is shown by the name that it gave itself: see run --holder. For a
            periodic job, the last run follows.

            Where run --shared, --limit or --fair is used, the lock's queue follows: how
            many are admitted and how many wait, and a table of up to 100 holders.

            EXIT STATUS
              0   the question was answered, whether the lock is held or free
              64  bad arguments
              69  Redis cannot be reached, or too few nodes answer or vote to tell
              70  an error in redislock, or the answer could not be written
              78  Redis refuses the credentials or lacks a permission

            With --json, one object on stdout:
              { "key": "nightly", "state": "held" | "free" | "unknown",
                "holder_names": [ "web-3/4711" ],
                "last_run": { "occurrence": 1795446000000, "forgotten": false } | null,
                "queue": { "admitted": 1, "waiting": 3 },
                "holders": [ { "token": 1795476033000001, "remaining_ms": 7412,
                               "mode": "exclusive" | "shared" | "semaphore" | "leader",
                               "permits": 2, "limit": 8 | null,
                               "holder": "web-3/4711" | null,
                               "metadata": "a leader's text" | null } ],
                "nodes": [ { "node": "redis://host:6379", "state": "held",
                             "remaining_ms": 7412 | null,
                             "fence": 1795476033000001 | null,
                             "quarantine_ms": 58210 | null,
                             "replication": { "master": "host:6379", "term": "9f3c...",
                                              "replicas": 2,
                                              "needed_confirmations": 1 } | null,
                             "problem": "why it could not be asked" | null } ] }
            quarantine_ms: for how long the node does not vote yet; null when it votes.
            """
    )

    @OptionGroup var nodes: NodeOptions
    @OptionGroup var fleet: FleetOptions
    @OptionGroup var lock: KeyOption

    @Flag(help: "Answer in JSON.")
    var json = false

    @OptionGroup var log: VerboseFlag

    func prepare() throws -> Job {
        let set = try nodes.nodeSet(fleet)
        let shot = OneShot(nodes: set, logger: log.logger(for: set))
        return Job(run: { [key = lock.key, json] in await shot.status(of: key, asJSON: json) })
    }
}
