/// What the processes of a mixed fleet do.
enum FleetWorkload: String, CaseIterable {
    case oneName = "one name"
    case handOff = "hand-off"
    case sets = "sets of names"
    case batches = "many names at once"
    case modes = "plain locks beside every mode in turn"
    case fair = "fair locks"
    case shared = "readers and writers"
    case jobs = "a periodic job"
    case prefixed = "a key prefix beside the full name, in every mode"

    static let keyPrefix = "shop:"

    /// One process.
    struct Role {
        /// The value for `lock-worker contend --mode`.
        var mode = "plain"
        /// Every role locks "b". Sets differ in their other names.
        var names = ["b"]
    }

    var tasks: Int { self == .handOff ? 4 : 1 }

    /// How often the lock must pass from one version to the other, both before and after a fault.
    var changes: Int { [.modes, .prefixed].contains(self) ? 40 * NamedMode.allCases.count : 40 }

    func roles(isReleased: Bool) -> [Role] {
        switch self {
        // With one ticket at a time, all holders conflict, and the queue empties so that plain locks get a turn.
        case .modes where !isReleased: [Role(mode: "in-turn")]
        case .oneName, .handOff, .modes: [Role(), Role()]
        case .sets where isReleased: [Role(names: ["a", "b"]), Role()]
        case .sets: [Role(names: ["b", "c"]), Role(names: ["a", "b", "c"])]
        case .batches: [Role(mode: "accompanied")]
        case .fair: [Role(mode: "fair"), Role(mode: "fair")]
        case .shared: [Role(mode: "reader"), Role(mode: "fair")]
        // Each version has its own queue here. Two processes could keep theirs filled, and shut the other version out.
        case .prefixed: [Role(mode: "plain-and-in-turn", names: [isReleased ? Self.keyPrefix + "b" : "b"])]
        case .jobs: [Role(mode: "job")]
        }
    }
}
