#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// The resource that the lock protects in the demo: a number in a file. Tasks and processes read it, wait, and write it
/// back, so without a lock they would constantly lose updates.
///
/// A second file lists the fencing tokens that the ledger has seen, in order. A write is accepted only with the last
/// token. (A real store checks and writes in one statement: `UPDATE ... WHERE fence <= :token`.)
struct Ledger: Sendable {
    let folder: String

    private var numberFile: String { folder + "/number" }
    private var tokensFile: String { folder + "/tokens" }

    /// - Parameter folder: An empty folder.
    init(in folder: String) {
        self.folder = folder
        Files.write("0\n", to: numberFile, flags: O_CREAT | O_TRUNC)
        Files.write("", to: tokensFile, flags: O_CREAT | O_TRUNC)
    }

    /// Removes the ledger's files and its folder.
    func remove() {
        Files.remove(folder: folder, with: [numberFile, tokensFile])
    }

    /// Records the token and reads the number. Only the holder of the lock may call this.
    func open(token: Int64) -> Int {
        Files.write("\(token)\n", to: tokensFile, flags: O_APPEND)
        return number
    }

    /// Writes the number if `token` is the last recorded token. Returns whether the write was accepted.
    func write(_ number: Int, token: Int64) -> Bool {
        guard tokens.last == token else { return false }
        let draft = numberFile + ".\(token)"
        Files.write("\(number)\n", to: draft, flags: O_CREAT | O_TRUNC)
        Files.rename(draft, to: numberFile)
        return true
    }

    var number: Int { Int(Files.read(numberFile).split(separator: "\n").first ?? "") ?? 0 }

    var tokens: [Int64] { Files.read(tokensFile).split(separator: "\n").compactMap { Int64($0) } }

    /// The shell script that a separate process runs under the lock. It does the same as `open`, a pause of `hold`, and
    /// `write`.
    ///
    /// - Parameter ignoresTermination: Whether the script ignores the SIGTERM that it gets when the lease is lost.
    func script(hold: Duration, ignoresTermination: Bool) -> String {
        """
        \(ignoresTermination ? "trap '' TERM" : ":")
        cd '\(folder)' || exit 1
        token=$REDISLOCK_FENCING_TOKEN
        echo "$token" >> tokens
        echo "pid $$"
        echo "holds $token"
        number=$(cat number)
        sleep \(Double(hold.wholeMilliseconds) / 1000)
        last=$(tail -n 1 tokens)
        if [ "$last" != "$token" ]; then echo "refused $last"; exit 3; fi
        echo $((number + 1)) > "number.$token" && mv "number.$token" number
        echo "wrote $((number + 1))"
        """
    }
}
