import ArgumentParser

/// What a process may choose for itself about its nodes.
package struct ClientOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "A file with the Redis password, in place of the URL's. Read anew for each connection.", valueName: "file"),
        transform: { path in
            do throws(Failure) { return try PasswordFile(path) } catch { throw ValidationError(error.sentence) }
        })
    var passwordFile: PasswordFile?

    @Flag(help: "Use a server that may evict keys. When it does, two may hold a lock, even with the same token.")
    var unsafeAllowEviction = false

    @Option(
        help: ArgumentHelp(
            "How long one request may take: less than a third of the ttl; by default it follows the ttl and the round trip.",
            valueName: "duration"),
        transform: duration)
    var nodeTimeout: Duration?

    @Option(
        help: ArgumentHelp("How long it may take to connect: 10ms to 60s; default 2s.", valueName: "duration"),
        transform: duration)
    var connectTimeout: Duration?

    package init() {}

    package func apply(to set: inout NodeSet) {
        set.passwordFile = passwordFile
        set.allowsEviction = unsafeAllowEviction
        set.nodeTimeout = nodeTimeout
        set.connectTimeout = connectTimeout
    }
}
