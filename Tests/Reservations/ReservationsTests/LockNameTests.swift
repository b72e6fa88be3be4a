import RedisLocks
import RedisLocksTesting
import ReservationStoreConformance
import Reservations
import Synchronization
import Testing

@Suite("The lock names of buckets", .timeLimit(.minutes(5)))
struct LockNameTests {
    private func stocked(_ buckets: [Bucket]) async throws -> ScriptedStore {
        let store = ScriptedStore { _, _, _ in nil }
        for bucket in buckets { _ = try await store.restock(StockChange(bucket: bucket, delta: 9, actor: "stock")) }
        return store
    }

    @Test(
        "A cart with more buckets than can be locked at once is refused, and one at that limit is granted",
        arguments: [Strategy.LockOptions.Unavailability.failClosed, .fallback])
    func manyBuckets(policy: Strategy.LockOptions.Unavailability) async throws {
        let buckets = (10...26).map { Bucket.counted("item \($0)") }
        try await LockTestBed.with { bed in
            let store = try await stocked(buckets)
            var options = Strategy.LockOptions()
            options.whenUnavailable = policy
            let service = try ReservationService(
                store: store, configuration: .patient(.locked(bed.locks, options: options)))
            let error = await #expect(throws: ReservationError.self) {
                try await service.reserve(buckets.map { Line($0) }, for: "ann")
            }
            #expect(error?.pointers == ["/lines"])
            #expect(error?.message.contains("16 at most") == true)
            #expect(error?.sentence(in: .korean).contains("최대 16가지") == true)
            #expect(store.asked.value == 0)
            let held = try await service.reserve(buckets.dropLast().map { Line($0) }, for: "ann")
            #expect(held.lines.count == 16)
        }
    }

    @Test("A lock name that the lock client refuses is reported as misconfigured, and does not trigger the fallback")
    func misconfigured() async throws {
        try await LockTestBed.with { bed in
            let store = try await stocked([.counted("shirt")])
            var options = Strategy.LockOptions()
            options.prefix = "{"
            options.whenUnavailable = .fallback
            let result = try await Claimant(Strategy.locked(bed.locks, options: options), in: store).claim()
            guard case .failure(let error) = result.outcome else { return #expect(Bool(false), "\(result.outcome)") }
            #expect(error.code == .misconfigured)
            #expect(!result.fellBack)
            #expect(store.asked.value == 0)
        }
    }

    @Test("Each bucket's lock name differs from those of other buckets and of waiting lines")
    func distinctNames() {
        let items = [
            "a", "a/", "a//", "/a", "a/seat", "a/seat/b", "a/seat/b/seat/c", "a/night/2099-12-24", "fence", "fence/",
            "line:0", "line:0/", "line:0//", "line:", "line:/0", "a/\u{301}", "a\u{338}",
        ]
        let buckets = items.flatMap { item -> [Bucket] in
            let seats = ["b", "c", "/b", "b/seat/c", "b/"].map { Bucket.seat(item, $0) }
            return seats + [Bucket.counted(item), Bucket.night(item, "2099-12-24")]
        }
        let names = buckets.map { Array((Strategy.LockOptions().prefix + $0.lockName).utf8) }
        let lines = (0..<1_024).map { Array("\(WaitingLine.Configuration().lockPrefix)\($0)".utf8) }
        #expect(Set(names + lines).count == names.count + lines.count)
        #expect(Bucket.counted("shirt").lockName == "shirt", "processes of all versions must use this name")
    }

    @Test("Canonically equivalent Unicode names get different locks")
    func spellings() async throws {
        let names = ["caf\u{E9}", "cafe\u{301}"]
        try await LockTestBed.with { bed in
            let held = Mutex<[Bool]>([])
            let store = ScriptedStore { _, _, _ in
                held.withLock { $0 = names.map { bed.nodes[0].isHeld("rsv:" + $0) } }
                return nil
            }
            for name in names {
                _ = try await store.restock(StockChange(bucket: .counted(name), delta: 9, actor: "stock"))
            }
            let service = try ReservationService(store: store, configuration: .patient(.locked(bed.locks)))
            _ = try await service.reserve(names.map { Line(.counted($0)) }, for: "ann")
            #expect(held.withLock { $0 } == [true, true])
        }
    }

    @Test(
        "A bucket whose name could collide with the lock client's own keys is refused",
        arguments: [
            Bucket.counted("shirt:fence"), .counted(":fence"), .seat("hall", "A1:fence"), .seat("hall:fence", "A1"),
            // Swift treats U+0600 and the colon after it as one character.
            .counted("shirt\u{600}:fence"), .counted("redis-locks:boot"), .night("room:fence", "2099-12-24"),
        ])
    func fenceNames(bucket: Bucket) async throws {
        let service = try ReservationService(store: InMemoryReservationStore())
        let restock = await #expect(throws: ReservationError.self) {
            try await service.restock(bucket, by: 1, actor: "stock")
        }
        #expect(restock?.pointers == ["/bucket"])
        let reserve = await #expect(throws: ReservationError.self) {
            try await service.reserve([Line(bucket)], for: "ann")
        }
        #expect(reserve?.pointers == ["/lines/0/bucket"])
    }

    @Test(
        "Item names that only resemble a fencing counter's key are accepted",
        arguments: ["fence", "shirt:fences", "shirt:Fence", ":fence shirt"])
    func otherNames(item: String) async throws {
        try await LockTestBed.with { bed in
            let store = try await stocked([.counted(item)])
            let service = try ReservationService(store: store, configuration: .patient(.locked(bed.locks)))
            #expect(try await service.reserve([Line(.counted(item))], for: "ann").state == .held)
        }
    }
}
