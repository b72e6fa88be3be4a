import Foundation
import Testing

/// Code that tests have copied from the manual, between the comments `begin: PAGE` and `end`.
package enum RecipeCopies {
    /// Fails for each copy that its page does not have, and returns the number of copies. The files are beside the caller's.
    package static func expectCurrent(in files: String..., caller: String = #filePath) throws -> Int {
        let folder = URL(fileURLWithPath: caller).deletingLastPathComponent()
        let read = { try String(contentsOf: folder.appendingPathComponent($0), encoding: .utf8) }
        // The tests supply the client.
        let code = { (text: String) in
            text.split(separator: "\n").filter { !$0.hasPrefix("let locks = try RedisLocks(") }
                .filter { !$0.drop(while: \.isWhitespace).hasPrefix("/// ") }
                .map { $0.components(separatedBy: "// ")[0] }.joined().filter { !$0.isWhitespace }
        }
        let copies = try files.map(read).joined().components(separatedBy: "// begin: ").dropFirst()
        for copy in copies {
            let page = copy.prefix { !$0.isNewline }
            let text = copy.dropFirst(page.count).components(separatedBy: "// end")[0]
            let source = try read("../../../../\(page)")
            let blocks = (page.hasSuffix(".swift") ? source.replacingOccurrences(of: "///", with: "") : source)
                .components(separatedBy: "```swift").dropFirst().map { $0.components(separatedBy: "```")[0] }
            let isOnPage = blocks.contains { code($0) == code(text) }
            #expect(isOnPage, "\(page) has no such recipe: \(text)")
        }
        return copies.count
    }
}
