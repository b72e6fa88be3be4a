#if canImport(Darwin)
    import Darwin
#elseif canImport(Glibc)
    import Glibc
#endif

/// The system's random numbers, a page at a time: the standard library's generator asks the kernel for each eight bytes.
///
/// As unpredictable as the kernel's. A number is handed out once; a process that is forked without `exec` must make a new one.
package struct SystemEntropy: RandomNumberGenerator {
    /// `getentropy` gives at most 256 bytes at once.
    private var words = [UInt64](repeating: 0, count: 32)
    /// How many of them have not been handed out.
    private var left = 0

    package init() {}

    package mutating func next() -> UInt64 {
        if left == 0, words.withUnsafeMutableBytes(Self.fill) { left = words.count }
        // The system has none to give in this way.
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
