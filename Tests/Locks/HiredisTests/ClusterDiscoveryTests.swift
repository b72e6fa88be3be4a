import Reactor
import Testing

@testable import Hiredis

/// A map is written as its shards, which share the slots equally. Each letter is a server's id, and in lower case its
/// address. The first letter of a shard is its master.
@Suite("Choosing among the slot maps of different Clusters")
struct ClusterDiscoveryTests {
    /// Guard: each test uses its own, on one thread.
    private final class Timers: TimerScheduler, @unchecked Sendable {
        private(set) var now = Instant.now
        private var heap = TimerHeap()

        func schedule(at deadline: Instant, _ action: @escaping () -> Void) -> TimerID {
            heap.schedule(at: deadline, action)
        }

        func cancel(_ timer: TimerID) { _ = heap.cancel(timer) }

        func fireAll() {
            while let deadline = heap.nextDeadline() {
                now = max(now, deadline)
                heap.popDue(at: now)?.run()
            }
        }
    }

    private final class Client {
        private(set) var asked: String = ""
        /// The addresses whose next connection breaks.
        var breaking: Set<Substring> = []
        private let timers = Timers()
        private let seeds: String
        private var maps: [String: String] = [:]
        private lazy var discovery = ClusterDiscovery(seeds: seeds.map(address), timers: timers) {
            [unowned self] server, completion in respond(as: server, completion)
        }

        init(seeds: String, knowing map: String) {
            self.seeds = seeds
            refresh([seeds: map])
        }

        var masters: String { (discovery.map?.masters ?? []).map { $0.location.prefix(1).uppercased() }.joined() }

        /// - Parameter maps: the map that each group of addresses shows. All other addresses time out.
        func refresh(_ maps: [String: String]) {
            self.maps = maps
            asked = ""
            discovery.refresh()
            timers.fireAll()
        }

        private func address(_ name: Character) -> RedisURL.Endpoint { .tcp(host: name.lowercased(), port: 1) }

        private func respond(
            as server: RedisURL.Endpoint, _ completion: @escaping (Result<SlotMap, RedisError>) -> Void
        ) {
            let name = server.location.prefix(1)
            asked += name
            if breaking.remove(name) != nil {
                _ = timers.schedule(at: timers.now) { completion(.failure(RedisError(.connectionLost, ""))) }
                return
            }
            guard let map = maps.first(where: { $0.key.contains(name) }).flatMap({ parse($0.value) }) else {
                _ = timers.schedule(at: timers.now + .seconds(2)) { completion(.failure(RedisError(.timedOut, ""))) }
                return
            }
            // The first address is slow enough that others are asked meanwhile.
            _ = timers.schedule(at: timers.now + .milliseconds(name == "a" ? 500 : 1)) { completion(.success(map)) }
        }

        private func parse(_ text: String) -> SlotMap? {
            let shards = text.split(separator: " ")
            let rows = shards.enumerated().map { index, shard in
                let bounds = [index, index + 1].map { Int64(HashSlot.count * $0 / shards.count) }
                let servers = shard.map { id in
                    RedisValue.array([.bulk(Array(id.lowercased().utf8)), .integer(1), .bulk(Array(id.utf8))])
                }
                return RedisValue.array([.integer(bounds[0]), .integer(bounds[1] - 1)] + servers)
            }
            return SlotMap(.array(rows), from: address("a"))
        }
    }

    private static let changes: [(String, [String: String], String)] = [
        // A seed has passed to another Cluster.
        ("A B C", ["ab": "A B C", "c": "X Y"], "ABC"), ("A B C", ["a": "A B C", "bc": "X Y"], "ABC"),
        ("D E F", ["f": "D E F", "abc": "X Y"], "DEF"), ("A B C", ["a": "A D E", "c": "X Y"], "ADE"),
        // A server has taken its id to another Cluster.
        ("A B C", ["ab": "A B", "c": "C X"], "AB"), ("A B D", ["ab": "A B", "d": "D"], "AB"),
        ("AD BE CF", ["a": "A BE", "cf": "CF X"], "AB"),
        ("AD BE CF", ["a": "A B", "c": "C X"], "AB"),
        // Both Clusters have the same number of the known servers.
        ("A B", ["a": "A C", "b": "X Y B"], "AC"), ("BA", ["a": "A", "b": "X B"], "A"),
        ("AB", ["a": "ACD", "b": "XB"], "A"),
        // The Cluster was rebuilt, or its servers were replaced while the client was idle.
        ("A B C", ["abc": "X Y"], "XY"), ("D E F", ["c": "X Y", "def": ""], "XY"), ("D E F", ["f": "F G H"], "FGH"),
        // Only a seed leads to a Cluster without any known server.
        ("D E F", ["def": "X Y"], "DEF"),
    ]

    @Test("Whichever server is asked first, the client follows the map that is closest to its own", arguments: changes)
    func change(known: String, maps: [String: String], expected: String) {
        for rotation in 0..<6 {
            let client = Client(seeds: "abc", knowing: known)
            for _ in 0..<rotation { client.refresh(["abcdef": known]) }
            client.refresh(maps)
            #expect(client.masters == expected, "after \(rotation) refreshes")
        }
    }

    @Test("A broken connection to the only known server does not move the client to a seed's other Cluster")
    func brokenConnection() {
        let client = Client(seeds: "ab", knowing: "A")
        for _ in 0..<3 {
            client.breaking = ["a"]
            client.refresh(["a": "A", "b": "X"])
            #expect(client.masters == "A")
        }
    }

    @Test("The client follows while all servers are replaced one by one", arguments: [1, 2, 3])
    func replacement(stepsBetweenRefreshes: Int) {
        let client = Client(seeds: "s", knowing: "A B C")
        let steps = ["D B C", "D E C", "D E F", "G E F", "G H F", "G H I"]
        for (index, map) in steps.enumerated() where (index + 1).isMultiple(of: stepsBetweenRefreshes) {
            client.refresh(["s" + map.lowercased(): map])
            #expect(client.masters == map.replacing(" ", with: ""))
        }
    }

    @Test(
        "One response is enough if it has most known servers, or the same masters for the same slots",
        arguments: ["AD BE CF", "AD BE F", "A B C"])
    func oneResponse(map: String) {
        let client = Client(seeds: "b", knowing: "AD BE CF")
        client.refresh(["abcdef": map])
        #expect(client.asked == "b")
    }
}
