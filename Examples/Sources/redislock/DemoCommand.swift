import ArgumentParser
import RedislockKit

struct DemoCommand: Operation {
    static let configuration = CommandConfiguration(
        commandName: "demo",
        abstract: "Demonstrates contention for a lock, and what happens when holders and nodes fail.",
        discussion: """
            To watch the demo on temporary Redis servers (redis-server must be in PATH):
              redislock demo --private 3 --seconds 30

            Three tasks with their own connections and one separate process increment a
            number under the same lock. One holder is frozen until its lease has expired,
            and then tries to write. Another holder has its lock broken. The summary shows
            whether any update was lost. The lock has a random name, and the demo leaves
            nothing of it behind.

            If you set neither --node nor REDISLOCK_NODES, the demo starts private Redis
            servers and removes them at the end. It then also kills one node while the lock
            is held, kills a majority, and restarts the nodes without their data. It never
            kills or restarts servers that you name.

            With --failover, the demo instead kills a private master while the lock is
            held, first without the failover guard and then with it.

            EXIT STATUS
              The status is 0 when no update was lost, the tokens always increased and
              every scene went as expected, and 1 when any of these checks failed. The
              other statuses are the same as for run.
            """
    )

    @OptionGroup var nodes: NodeOptions

    @Option(
        name: .customLong("private"),
        help: ArgumentHelp("Start this many private Redis servers, from 3 to 9. The default is 5.", valueName: "number")
    )
    var privateServers: Int?

    @Option(
        help: """
            Run for about this many seconds, from 3 to 3600. With private servers, the demo takes at least about 20 \
            seconds.
            """)
    var seconds = 60

    @Flag(help: "Show failovers instead. This takes about 30 seconds, regardless of --seconds.")
    var failover = false

    @OptionGroup var fleet: FleetOptions

    func validate() throws {
        guard !failover || (nodes.nodes.isEmpty && fleet.isDefault && privateServers == nil) else {
            throw ValidationError(
                "--failover starts and kills its own servers; remove --node, --private and other server options")
        }
        guard (3...3600).contains(seconds) else { throw ValidationError("--seconds must be between 3 and 3600") }
        if let privateServers {
            guard (3...9).contains(privateServers) else { throw ValidationError("--private must be between 3 and 9") }
            guard nodes.nodes.isEmpty, fleet.isDefault else {
                throw ValidationError(
                    "--private starts the demo's own servers; remove --node and other server options")
            }
        }
    }

    func prepare() throws -> Job {
        if failover { return Job(run: { await FailoverDemo().run() }) }
        let given = nodes.nodes + NodeList.list(Console.environment(NodeList.variable))
        let source: Demo.Nodes =
            if privateServers != nil || given.isEmpty {
                .started(privateServers ?? 5)
            } else {
                .given(try nodes.nodeSet(fleet))
            }
        let demo = Demo(source, duration: .seconds(seconds))
        return Job(run: { await demo.run() }, receive: { signal, _ in demo.interrupt(signal) })
    }
}
