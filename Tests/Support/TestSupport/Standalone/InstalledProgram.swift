#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// Finds the programs that tests start. A bare `swift test` installs nothing, so an error says what to install.
package enum InstalledProgram {
    /// Returns the first folder that has all these programs. The `PATH` comes before `otherFolders`.
    @discardableResult
    package static func folder(
        of programs: String..., fromPackage package: String, otherFolders: [String] = []
    ) throws(TestSupportError) -> String {
        let path = getenv("PATH").map { String(cString: $0) } ?? ""
        let folders = path.split(separator: ":").map(String.init) + otherFolders
        for folder in folders where programs.allSatisfy({ access("\(folder)/\($0)", X_OK) == 0 }) { return folder }
        throw TestSupportError(
            """
            This test needs \(programs.joined(separator: ", ")). On Debian or Ubuntu, run `apt-get install \(package)`. \
            Or run scripts/test, which installs all that the tests need.
            """)
    }
}
