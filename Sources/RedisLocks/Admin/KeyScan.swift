/// The keys of a node that could be the names of locks.
package struct KeyScan: Sendable, Equatable {
    /// Of one server, and of each kind. Each costs a request to read.
    static let mostKeys: Int = 100_000

    private(set) var names: Set<LockName> = []
    /// Keys whose values any program could have stored. They are kept apart, so that they cannot crowd out the others.
    private(set) var probableNames: Set<LockName> = []
    /// Whether a server has more keys than were looked at.
    var isTruncated: Bool = false
    /// Why masters of a Cluster could not be asked.
    private(set) var failures: [NodeOutcome] = []

    package init() {}

    /// Of a whole Cluster, from the answers of its masters; a failure if none has answered, or one refuses for good.
    static func merging(_ answers: [NodeResponse]) -> NodeResponse {
        if let refusal = answers.first(where: { $0.failure?.effect == .permanent }) { return refusal }
        let scans = answers.compactMap(\.scan)
        guard var all = scans.first else { return answers[0] }
        for scan in scans.dropFirst() {
            all.names.formUnion(scan.names)
            all.probableNames.formUnion(scan.probableNames)
        }
        all.isTruncated = scans.contains(where: \.isTruncated)
        all.failures = answers.compactMap { $0.failure?.outcome }
        return .reply(.scanned(all))
    }

    package mutating func add(_ key: [UInt8], under prefix: KeyPrefix, isProbable: Bool) {
        guard key.starts(with: prefix.bytes), let text = String(validating: key[prefix.bytes.count...], as: UTF8.self),
            let name = try? LockName(text, under: prefix)
        else { return }
        guard (isProbable ? probableNames : names).count < Self.mostKeys else {
            isTruncated = true
            return
        }
        if isProbable { probableNames.insert(name) } else { names.insert(name) }
    }
}
