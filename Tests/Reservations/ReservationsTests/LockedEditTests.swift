import Reactor
import RedisLocks
import RedisLocksTesting
import ReservationStoreConformance
import Reservations
import Testing

@Suite("Edits under distributed locks", .timeLimit(.minutes(5)))
struct LockedEditTests {
    private static let mug = Line(.counted("mug"))
    private static let shirt = Line(.counted("shirt"))

    enum Call: CaseIterable {
        case editCart, change, editSale, exchange
    }

    /// Ann has two mugs, and only shirts are sold under `locked`.
    private struct Scene {
        let bed: LockTestBed
        let store: InMemoryReservationStore
        let service: ReservationService
        let call: Call
        let id: ReservationID

        init(
            _ bed: LockTestBed, _ call: Call, isWrapped: Bool = false,
            _ change: (inout Strategy.LockOptions) -> Void = { _ in }
        )
            async throws
        {
            (self.bed, self.call, store) = (bed, call, InMemoryReservationStore(clockOf: bed.locks))
            var (configuration, options) = (ReservationService.Configuration(), Strategy.LockOptions())
            change(&options)
            configuration.strategies["shirt"] = .locked(bed.locks, options: options)
            service = try ReservationService(
                store: isWrapped ? OwnStore(memory: store) : store, configuration: configuration)
            for line in [mug, shirt] { try await service.restock(line.bucket, by: 9, actor: "stock") }
            id = try await service.reserve([mug, mug], for: "ann").id
            if call == .editSale || call == .exchange { try await service.confirm(id, for: "ann") }
        }

        func edit(to lines: Line...) async throws -> ReservationError.Code? {
            try await bed.advanceUntilDone {
                try await refusalCode {
                    switch call {
                    case .editCart: try await service.orders.editCart(id, for: "ann", key: "k") { $0 = lines }
                    case .editSale: try await service.orders.editSale(id, for: "ann", key: "k") { $0 = lines }
                    case .change: _ = try await service.orders.change(id, to: lines, for: "ann", key: "k")
                    case .exchange: _ = try await service.orders.exchange(id, to: lines, for: "ann", key: "k")
                    }
                }
            }
        }

        var shirts: BucketState {
            get async throws { try #require(await store.states(of: [shirt.bucket]).first) }
        }
    }

    private struct OwnStore: OrderStoreWrapper, ClockedStore {
        let memory: InMemoryReservationStore
        var inner: any ReservationStore { memory }
        var orders: any OrderStore { memory }
        var clock: RuntimeClock { memory.clock }
    }

    @Test(
        "An edit takes no unit while another client holds its lock, and then writes its token",
        arguments: Call.allCases, [false, true])
    func excluded(call: Call, isWrapped: Bool) async throws {
        try await LockTestBed.with { bed in
            let scene = try await Scene(bed, call, isWrapped: isWrapped)
            bed.hold("rsv:shirt", for: .seconds(8))
            #expect(try await scene.edit(to: Self.mug, Self.shirt) == .busy)
            #expect(try await scene.shirts.available == 9)
            #expect(try await scene.edit(to: Self.mug, Self.shirt) == nil)
            #expect(try await scene.shirts.fence == bed.nodes[0].fence(of: "rsv:shirt"))
            #expect(try await scene.store.states(of: [Self.mug.bucket]).map(\.fence) == [0])
        }
    }

    @Test(
        "An edit waits for its lock as long as the options say, even beyond the usual deadline",
        arguments: Call.allCases)
    func longWait(call: Call) async throws {
        try await LockTestBed.with { bed in
            let scene = try await Scene(bed, call) { $0.wait = .upTo(.seconds(60)) }
            bed.hold("rsv:shirt", for: .seconds(50))
            #expect(try await scene.edit(to: Self.shirt) == nil)
        }
    }

    @Test("While Redis is down, an edit that adds units fails or falls back", arguments: Call.allCases, [false, true])
    func outage(call: Call, fallsBack: Bool) async throws {
        try await LockTestBed.with { bed in
            let scene = try await Scene(bed, call) { $0.whenUnavailable = fallsBack ? .fallback : .failClosed }
            bed.nodes[0].inject(.unreachable)
            #expect(try await scene.edit(to: Self.shirt) == (fallsBack ? nil : .unavailable))
            #expect(try await scene.shirts.available == (fallsBack ? 8 : 9))
        }
    }

    @Test("Neither a repetition nor an edit that only gives units up needs Redis", arguments: Call.allCases)
    func withoutRedis(call: Call) async throws {
        try await LockTestBed.with { bed in
            let scene = try await Scene(bed, call)
            #expect(try await scene.edit(to: Self.shirt, Self.shirt) == nil)
            bed.nodes[0].inject(.unreachable)
            let start = bed.now
            #expect(try await scene.edit(to: Self.shirt, Self.shirt) == nil)
            let (orders, id) = (scene.service.orders, scene.id)
            _ = try await bed.advanceUntilDone {
                if call == .editCart || call == .change {
                    try await orders.editCart(id, for: "ann", key: "less") { $0 = [Self.shirt] }
                } else {
                    try await orders.editSale(id, for: "ann", key: "less") { $0 = [Self.shirt] }
                }
            }
            #expect(try await scene.shirts.available == 8)
            #expect(bed.now == start)
        }
    }

    @Test("An edit is told that an item is sold out without waiting for the lock", arguments: Call.allCases)
    func soldOut(call: Call) async throws {
        try await LockTestBed.with { bed in
            let scene = try await Scene(bed, call)
            try await scene.service.restock(Self.shirt.bucket, by: -9, actor: "stock")
            bed.hold("rsv:shirt")
            #expect(try await scene.edit(to: Self.shirt)?.name == "out-of-stock")
        }
    }

    @Test("Neither an edit nor a hold needs Redis to be told that an item is closed")
    func closed() async throws {
        try await LockTestBed.with { bed in
            let scene = try await Scene(bed, .editCart)
            try await scene.service.inventory.close("shirt", actor: "stock")
            bed.nodes[0].inject(.unreachable)
            #expect(try await scene.edit(to: Self.shirt) == .itemClosed("shirt"))
            let hold = try await bed.advanceUntilDone {
                try await refusalCode { try await scene.service.reserve([Self.shirt], for: "bob") }
            }
            #expect(hold == .itemClosed("shirt"))
        }
    }

    @Test("If another edit of the order has taken the last unit, the closure runs again, and finds it in the cart")
    func otherTab() async throws {
        try await LockTestBed.with { bed in
            let scene = try await Scene(bed, .editCart)
            let (all, orders, runs) = ([Line(Self.shirt.bucket, quantity: 9)], scene.service.orders, Tally())
            let change = try await bed.advanceUntilDone {
                try await orders.editCart(scene.id, for: "ann", key: "slow") { cart in
                    if runs.add() == 1 { try await orders.editCart(scene.id, for: "ann", key: "quick") { $0 = all } }
                    cart = all
                }
            }
            #expect(change.order.lines == all && change.added.isEmpty)
        }
    }

    @Test("If Redis fails after the response to an edit was lost, the call still reports its success")
    func lostAnswer() async throws {
        try await LockTestBed.with { bed in
            let scene = try await Scene(bed, .editCart)
            var faults = InMemoryReservationStore.Faults()
            let writes = Tally()
            faults.after = { method in
                guard method == .resolve, writes.add() == 1 else { return nil }
                bed.nodes[0].inject(.unreachable)
                return StoreError(.unavailable, "Injected.", effect: .unknown)
            }
            scene.store.set(faults)
            #expect(try await scene.edit(to: Self.shirt) == nil)
            #expect(try await scene.shirts.held == 1)
        }
    }

    @Test("If Redis issues tokens below the row's fence, the edit raises them and succeeds", arguments: [false, true])
    func tokensBehind(isWrapped: Bool) async throws {
        try await LockTestBed.with { bed in
            let scene = try await Scene(bed, .editCart, isWrapped: isWrapped)
            let seen = try await bed.locks.withLock("clock") { $0.fencingToken } + 7_200_000_000
            _ = try await scene.store.claim(shirtClaim(by: "bob"), by: .fenced(token: seen))
            #expect(try await scene.edit(to: Self.shirt) == nil)
            #expect(try await scene.shirts.fence > seen)
        }
    }

    @Test("An edit may add as many buckets as a lock can have, whatever the cart has already")
    func limit() async throws {
        try await LockTestBed.with { bed in
            let service = try ReservationService(store: InMemoryReservationStore(), strategy: .locked(bed.locks))
            let seats = (0..<18).map { Line(.seat("hall", "\($0)")) }
            try await service.inventory.set(seats.map { StockLevel($0.bucket, capacity: 1) }, actor: "stock")
            let id = try await service.reserve([seats[0]], for: "ann").id
            let error = await #expect(throws: ReservationError.self) {
                try await service.orders.editCart(id, for: "ann", key: "k") { $0 = seats }
            }
            #expect(error?.message.hasPrefix("The edit adds 17 different") == true)
            let change = try await service.orders.editCart(id, for: "ann", key: "k") { $0 = seats.dropLast() }
            #expect(change.order.lines.count == 17)
        }
    }
}
