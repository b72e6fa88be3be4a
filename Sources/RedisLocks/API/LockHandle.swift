/// A secret with which one process resumes or releases a lock that another has detached with ``Lease/detach()``.
///
/// ```swift
/// let secret = try await lease.detach().secret
///
/// // In the process that receives the secret:
/// try await locks.withLock("order:7", resuming: LockHandle(secret)) { lease in
///     try await save(fence: lease.fencingToken)
/// }
/// ```
///
/// To send a handle to another process, use its ``secret``, or encode the handle as part of a job. Send the lock's name
/// as well, because the handle does not contain it.
///
/// A handle works only once. Anyone who has it and can reach Redis can take the lock, so its description does not
/// reveal it.
public struct LockHandle: Hashable, Sendable {
    /// The handle as a string of 40 hexadecimal digits. Keep it out of logs and command-line arguments.
    public let secret: String

    /// Creates a handle from its text.
    ///
    /// - Parameter secret: the ``secret`` of a handle. White space around it is ignored.
    /// - Throws: ``LockError/Code/misconfigured`` if the text does not consist of 40 lower-case hexadecimal digits.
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
    /// Decodes a handle from a string, and checks its format.
    ///
    /// - Parameter decoder: the decoder to read from.
    /// - Throws: ``LockError/Code/misconfigured`` if the string is not a handle, or any error of the decoder.
    public init(from decoder: any Decoder) throws { try self.init(decoder.singleValueContainer().decode(String.self)) }

    /// Encodes the handle's ``secret`` as a string.
    ///
    /// - Parameter encoder: the encoder to write to.
    /// - Throws: any error of the encoder.
    public func encode(to encoder: any Encoder) throws { try secret.encode(to: encoder) }
}

extension LockHandle: CustomStringConvertible, CustomReflectable {
    /// A placeholder that does not reveal the handle.
    public var description: String { "<lock handle>" }
    /// A mirror without children, so that `dump` does not reveal the handle.
    public var customMirror: Mirror { Mirror(self, children: []) }
}
