#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// The system's random numbers, a page at a time: the standard library's generator asks the kernel for each eight bytes.
///
/// The numbers are as unpredictable as the kernel's, and each is handed out once. A process that is forked without
/// `exec` must create a new generator.
package struct SystemEntropy: RandomNumberGenerator {
    /// `getentropy` gives at most 256 bytes at once.
    private var words = [UInt64](repeating: 0, count: 32)
    /// How many of `words` have not been handed out.
    private var left = 0

    package init() {}

    package mutating func next() -> UInt64 {
        if left == 0, words.withUnsafeMutableBytes(Self.fill) { left = words.count }
        // If `getentropy` has failed, fall back to the standard generator.
        guard left > 0 else { return UInt64.random(in: .min ... .max) }
        left -= 1
        return words[left]
    }

    private static func fill(_ page: UnsafeMutableRawBufferPointer) -> Bool {
        #if canImport(Darwin)
            // `getentropy` is declared in a header that the module may not have.
            arc4random_buf(page.baseAddress, page.count)
            return true
        #else
            return page.baseAddress.map { getentropy($0, page.count) == 0 } ?? false
        #endif
    }
}
