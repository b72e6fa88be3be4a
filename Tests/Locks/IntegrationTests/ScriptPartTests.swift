import TestSupport
import Testing

@testable import RedisLocks

@Suite("Scripts that are joined from parts", .timeLimit(.minutes(5)))
struct ScriptPartTests {
    private static let topologies = (0..<8).map {
        GrantingScript.Topology(hasLanes: $0 & 1 != 0, hasQuarantine: $0 & 2 != 0, hasTerm: $0 & 4 != 0)
    }

    @Test("A granting script has the guards and tokens of its topology and no others", arguments: topologies)
    func granting(_ topology: GrantingScript.Topology) {
        for operation in GrantingScript.allCases {
            let source = operation.script(for: topology).source
            let absent =
                (topology.hasTerm ? [] : ["check_term"]) + (topology.hasQuarantine ? [] : ["update_quarantine"])
            #expect(Self.undefinedNames(in: source) == Set(absent), "\(operation)")
            // The error for a forbidden command names all commands on its line.
            #expect(source.split(separator: "\n").filter { $0.ranges(of: "call('").count > 1 } == [])
            #expect(source.contains("-- Part `lanes`") == topology.hasLanes)
            #expect(source.contains("-- Part `sequence`") != topology.hasLanes)
        }
    }

    @Test("The other scripts define every name before they use it")
    func others() {
        let sources = [
            LockScripts.ticketRenew, LockScripts.ticketLeave, LockScripts.ticketYield, LockScripts.ticketReclaim,
            LockScripts.reclaim, LockScripts.readQueue, LockScripts.bootRecord,
        ]
        #expect(sources.flatMap(Self.undefinedNames).isEmpty)
    }

    @Test("A leave does not overtake its take on a server that has only the script for leaving")
    func leaveBehindTake() async throws {
        try await RedisTestServer.with { server in
            try server.command("SCRIPT", "LOAD", LockScripts.ticketLeave)
            try await NodeRig.with(server.url) { rig in
                let caller = try QueueCaller(ttl: 600_000)
                #expect(await rig.turn([caller.take, caller.leave]).map(\.kind) == ["granted", "1"])
            }
        }
    }

    /// The linter makes each file list the names that it takes from other parts.
    private static func undefinedNames(in source: String) -> Set<String> {
        var (defined, undefined) = (Set<String>(), Set<String>())
        for line in source.split(separator: "\n") {
            let words = line.split { !$0.isLetter && $0 != "_" }.map(String.init)
            if line.hasPrefix("-- luacheck:") {
                undefined.formUnion(Set(words.drop { $0 != "globals" }.dropFirst()).subtracting(defined))
            } else if line.hasPrefix("local ") {
                defined.formUnion(line.prefix { !"=(".contains($0) }.split { " ,".contains($0) }.map(String.init))
            }
        }
        return undefined
    }
}
