/// Lets one process resume a lock that another has detached with ``Lease/detach()``.
///
/// A handle works once. It is a secret: whoever has it, and can reach Redis, can take the lock. Its description therefore hides it.
/// To send it to another process, use ``secret``, or encode the handle as part of a job.
public struct LockHandle: Hashable, Sendable {
    /// The handle as text: 40 hexadecimal digits. Keep it out of logs and command-line arguments.
    public let secret: String

    /// Reads the text of ``secret``. White space around it is ignored.
    ///
    /// - Throws: ``LockError/Code/misconfigured`` for any other text.
    public init(_ secret: String) throws(LockError) {
        let words = secret.split(whereSeparator: \.isWhitespace)
        guard words.count == 1, words[0].utf8.count == OwnerID.length,
            words[0].utf8.allSatisfy("0123456789abcdef".utf8.contains)
        else {
            throw LockError(
                .misconfigured,
                "A lock's handle has \(OwnerID.length) lower-case hexadecimal digits, but this text of \(secret.count) "
                    + "characters has another form; pass the whole handle, unchanged.")
        }
        self.secret = String(words[0])
    }

    package init(of owner: OwnerID) { secret = String(decoding: owner.bytes.prefix(OwnerID.length), as: UTF8.self) }
}

extension LockHandle: Codable {
    /// Decodes the handle from a string, and checks its form.
    public init(from decoder: any Decoder) throws { try self.init(decoder.singleValueContainer().decode(String.self)) }

    /// Encodes ``secret`` as a string.
    public func encode(to encoder: any Encoder) throws { try secret.encode(to: encoder) }
}

extension LockHandle: CustomStringConvertible, CustomReflectable {
    /// A placeholder that does not reveal the handle.
    public var description: String { "<lock handle>" }
    /// A mirror without children, so that `dump` does not reveal the handle.
    public var customMirror: Mirror { Mirror(self, children: []) }
}
