import ArgumentParser
import RedislockKit

struct StatusCommand: Operation {
    static let configuration = CommandConfiguration(
        commandName: "status",
        abstract: "Shows a lock's holder, remaining time and last fencing token, without taking the lock.",
        usage: "redislock status [options] --key <key>",
        discussion: """
            To see whether the lock "deploy" is held, and by whom:
              redislock status --key deploy

            The first line gives the lock's state according to a majority of the nodes. A
            table with one row for each node follows, and the last line names the
            key prefix.

            FENCE is the last fencing token that the node has recorded for this lock, or
            for another lock that shares its sequence of tokens. It may therefore be
            greater than the holder's token. With several nodes, a node that has restarted
            shows no token until it grants a lock again.

            GRANTS (VOTES with several nodes) shows whether the node grants locks. A node
            that does not do so yet may have lost its data, so the lock may be held even if
            that node reports it as free. A warning follows the table if a node hides its
            run_id or its eviction policy, or refuses the restart guard's record.

            Under the failover guard, a second table shows the lock's master, the master's
            term (its replication ID), its number of replicas, how many of them must
            confirm a grant, and how much longer the master pauses.

            The holder appears under the name that it chose (see run --holder). For a
            periodic job, the output includes the last run, when and by whom it was started,
            and how it ended. For a lock that is used with run --shared, --limit or --fair,
            it includes the number of admitted and waiting clients in the queue, and a
            table of up to 100 holders.

            EXIT STATUS
              0   The query succeeded, whether the lock is held or free.
              64  The arguments are invalid.
              69  Redis is unreachable, or may have lost the lock, so there is no result.
              70  redislock had an internal error, or could not write its output.
              78  Redis rejected the credentials, or the Redis user lacks a permission.

            With --json, the output is one object:
              { "key": "nightly", "state": "held" | "free" | "unknown",
                "key_prefix": "shop:",
                "holder_names": [ "web-3/4711" ],
                "last_run": { "occurrence": 1795446000000, "forgotten": false } | null,
                "last_attempt": { "occurrence": 1795446000000, "period_ms": 86400000 | null,
                                  "started_ms": 1795489200311, "holder": "web-3/4711" | null,
                                  "result": "succeeded" | "failed" | "unfinished" } | null,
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
                                              "replicas": 2, "pause_pending": false,
                                              "needed_confirmations": 1 } | null,
                             "warnings": [ "what keeps a guard from working" ],
                             "problem": "why it could not be asked" | null } ] }
            quarantine_ms is the time until the node votes, or null if it already votes.
            """
    )

    @OptionGroup var nodes: NodeOptions
    @OptionGroup var fleet: FleetOptions
    @OptionGroup var lock: KeyOption

    @Flag(help: "Print the result as JSON.")
    var json = false

    @OptionGroup var log: VerboseFlag

    func prepare() throws -> Job {
        let set = try nodes.nodeSet(fleet)
        let shot = OneShot(nodes: set, logger: log.logger(for: set))
        return Job(run: { [key = lock.key, json] in await shot.status(of: key, asJSON: json) })
    }
}
