import ArgumentParser

/// The connection options that may differ between the processes of a fleet.
package struct ClientOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            """
            Read the Redis password from this file instead of the URL. The file is read again for each connection.
            """, valueName: "file"),
        transform: openPasswordFile)
    var passwordFile: PasswordFile?

    @Option(
        help: ArgumentHelp("Like --password-file, but for the password of the Sentinels.", valueName: "file"),
        transform: openPasswordFile)
    var sentinelPasswordFile: PasswordFile?

    @Flag(
        help: """
            Allow a server that may evict keys. After an eviction, two clients may hold the same lock, even with the \
            same fencing token.
            """)
    var unsafeAllowEviction = false

    @Option(
        help: ArgumentHelp(
            """
            The timeout for one request to a node. It must be less than a third of the ttl. By default, it is \
            derived from the ttl and the round-trip time.
            """,
            valueName: "duration"),
        transform: duration)
    var nodeTimeout: Duration?

    @Option(
        help: ArgumentHelp(
            "The timeout for connecting to a node, from 10ms to 60s. The default is 2s.", valueName: "duration"),
        transform: duration)
    var connectTimeout: Duration?

    package init() {}

    package func apply(to set: inout NodeSet) {
        set.passwordFile = passwordFile
        set.sentinelPasswordFile = sentinelPasswordFile
        set.allowsEviction = unsafeAllowEviction
        set.nodeTimeout = nodeTimeout
        set.connectTimeout = connectTimeout
    }
}

private func openPasswordFile(_ path: String) throws -> PasswordFile {
    do throws(Failure) { return try PasswordFile(path) } catch { throw ValidationError(error.sentence) }
}
