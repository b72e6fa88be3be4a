/// A number of waiters, which is unknown for a plain lock. It is then shown as `-`, and encoded as `null`.
struct WaiterCount: Encodable, Sendable, CustomStringConvertible {
    let count: Int?

    var description: String { count.map(String.init) ?? "-" }

    func encode(to encoder: any Encoder) throws { try count.encode(to: encoder) }
}
