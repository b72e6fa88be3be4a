import Testing

@testable import ReservationsPostgreSQL

@Suite("The order in which a connection tries its addresses")
struct ConnectRaceMachineTests {
    private let closed = DatabaseError(.connectFailed, "Nothing listens.")
    private let refusal = DatabaseError(.refused, "Wrong password.", sqlState: "28P01")
    private var machine = ConnectRaceMachine(
        ["a", "b", "c"].map { ServerAddress(host: .init(name: $0, port: ""), address: "") })

    @Test("A failure of the latest address starts the next, and the race ends when all have failed")
    mutating func failures() {
        #expect(machine.startNext() == .start(0))
        #expect(machine.startNext() == .start(1))
        #expect(machine.failed(0, with: closed) == nil)
        #expect(machine.failed(1, with: closed) == .start(2))
        #expect(machine.startNext() == nil)
        #expect(machine.failed(2, with: closed) == .fail(closed))
    }

    @Test("A refused login starts no further address, but a slow server before it keeps its time")
    mutating func refusedLogin() {
        #expect(machine.startNext() == .start(0))
        #expect(machine.startNext() == .start(1))
        #expect(machine.failed(1, with: refusal) == nil)
        #expect(machine.startNext() == nil)
        #expect(machine.summary.message == "Wrong password. PostgreSQL at a did not answer in time.")
        let error = DatabaseError(.refused, "Wrong password. Nothing listens.", sqlState: "28P01")
        #expect(machine.failed(0, with: closed) == .fail(error))
    }
}
