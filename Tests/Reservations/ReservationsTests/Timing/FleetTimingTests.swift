import Foundation
import RedisLocks
import Reservations
import TestSupport
import Testing

@Suite("A busy shop under `locked`, in virtual time", .timeLimit(.minutes(5)))
struct FleetTimingTests {
    enum Trouble: CaseIterable {
        case none, slow, frozen, dead, blockedRow
        /// The slow process sells only single items, so its leases overlap, and carts elsewhere need several of them.
        case staggered

        func begin(in fleet: [SimulatedProcess]) {
            switch self {
            case .none: break
            case .slow, .staggered: fleet[0].set { $0.writeMilliseconds = 700 }
            case .frozen: fleet[0].set { $0.nextFreeze = 3_000 }
            // The process returns only when the others have finished.
            case .dead: fleet[0].set { $0.nextFreeze = 60_000 }
            case .blockedRow: for process in fleet { process.set { $0.blockedRow = .counted("11") } }
            }
        }
    }

    /// The limits, in ms, are for the buyers of the other processes.
    @Test(
        "Every buyer is served, and trouble in one process delays the others for a limited time",
        arguments: [
            (.none, 500), (.slow, 4_500), (.staggered, 4_500), (.frozen, 4_800), (.dead, 7_000), (.blockedRow, 3_000),
        ] as [(Trouble, Int)])
    func shop(trouble: Trouble, limit: Int) async throws {
        let times = try await sell(with: trouble)
        #expect(times.allSatisfy { $0.count > 40 && !$0.contains(.max) })
        #expect(try #require((times[1] + times[2]).max()) < limit)
    }

    /// Returns the sorted times of each process's purchases, without those that want the blocked row.
    private func sell(with trouble: Trouble) async throws -> [[Int]] {
        try await SimulatedProcess.withFleet { fleet in
            let end = fleet[0].store.clock.now + .seconds(trouble == .none ? 3 : 8)
            return await withTaskGroup(of: (process: Int, times: [Int]).self) { group in
                for buyer in 0..<48 {
                    group.addTask {
                        var dice = SeededGenerator(seed: UInt64(buyer))
                        var times: [Int] = []
                        while fleet[0].store.clock.now < end {
                            // Roughly by Zipf's law.
                            var cart = (0...buyer % 4).map { _ in
                                Int(pow(13, Double.random(in: 0..<1, using: &dice))) - 1
                            }
                            if trouble == .staggered {
                                cart =
                                    buyer % 3 == 0
                                    ? [buyer / 3 % 12] : Array((0..<12).shuffled(using: &dice).prefix(cart.count))
                            }
                            let time = await fleet[buyer % 3].buy(cart, after: .random(in: 0...600, using: &dice))
                            if trouble != .blockedRow || !cart.contains(11) { times.append(time) }
                        }
                        return (buyer % 3, times)
                    }
                }
                await fleet[0].store.elapse(1_000)
                trouble.begin(in: fleet)
                return await group.reduce(into: [[], [], []]) { $0[$1.process] += $1.times }.map { $0.sorted() }
            }
        }
    }
}
